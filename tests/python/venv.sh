# shellcheck shell=bash
# Creates the virtual environment $venv in the cache directory, once, with the packages of the examples. Source this file
# after scripts/lib.sh.
# shellcheck disable=SC2154
if [ ! -e "$venv/complete" ]; then
    step "installing the Python packages"
    rm -rf "$venv"
    python3 -m venv "$venv"
    "$venv/bin/pip" install --quiet --disable-pip-version-check --requirement docs/examples/python/requirements.txt
    touch "$venv/complete"
fi
