# shellcheck shell=bash
# Installs the tools of the scripts in this directory, and exports their locations. Source it after scripts/lib.sh.
playwright_version=1.66.1
axe_version=4.14.1
provider_version=8.8.1

DANCU_CHROMIUM=$(command -v chromium || command -v chromium-browser || command -v google-chrome) ||
    die "Chromium is missing: apt-get install chromium"
for tool in npm python3; do
    command -v "$tool" >/dev/null || die "$tool is missing: apt-get install npm python3-venv"
done
tools=$cache_dir/browser-$playwright_version-$axe_version-$provider_version
if [ ! -e "$tools/ready" ]; then
    step "installing playwright, axe-core and oidc-provider, once"
    rm -rf "$tools" && mkdir -p "$tools"
    python3 -m venv "$tools/python"
    "$tools/python/bin/pip" --quiet install "playwright==$playwright_version"
    (cd "$tools" && npm pack --silent "axe-core@$axe_version" >/dev/null && tar -xzf axe-core-*.tgz package/axe.min.js)
    npm install --silent --ignore-scripts --prefix "$tools" "oidc-provider@$provider_version"
    touch "$tools/ready"
fi
export DANCU_CHROMIUM DANCU_AXE=$tools/package/axe.min.js NODE_PATH=$tools/node_modules PATH=$tools/python/bin:$PATH PYTHONDONTWRITEBYTECODE=1
