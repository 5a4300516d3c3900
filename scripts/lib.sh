# shellcheck shell=bash
# Functions shared by the scripts in this directory. Source this file; do not run it. It changes to the project root.

set -euo pipefail
# Otherwise a failure within $(...) goes unnoticed.
shopt -s inherit_errexit
script=$(realpath "$0")
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# The build directory, for scripts that start the binary. By default a clone builds into its own ./target.
target_dir=$(realpath --canonicalize-missing "${CARGO_TARGET_DIR:-target}")
# Shared by clones: the Python environment, and under .ci/run the compiled crates.
# shellcheck disable=SC2034
cache_dir=${XDG_CACHE_HOME:-$HOME/.cache}/dancu
# The Python environment, which tests/python/venv.sh creates.
# shellcheck disable=SC2034
venv=$cache_dir/python-$(sha256sum docs/examples/python/requirements.txt | cut -c 1-16)

# Selects the Cargo profile of this script and of those that it calls, and sets $dancu to that profile's binary.
use_profile() {
    export BUILD_PROFILE=$1
    profile=$1
    # shellcheck disable=SC2034
    dancu=$target_dir/${profile/#dev/debug}/dancu
}
use_profile "${BUILD_PROFILE:-dev}"

# The packages that have tests. criterion would change the features of their dependencies.
# shellcheck disable=SC2034
tested=(--workspace --exclude dancu-microbenchmarks)

# rustup installs cargo here, but PATH only includes it after a new login.
export PATH="$PATH:${CARGO_HOME:-$HOME/.cargo}/bin"

bold='' dim='' plain=''
if [ -t 2 ] && [ -z "${NO_COLOR:-}" ]; then
    bold=$'\e[1m' dim=$'\e[2m' plain=$'\e[0m'
fi

# Prints a step on standard error, so that standard output only has the tool's output.
step() { printf '%s==> %s%s\n' "$bold" "$*" "$plain" >&2; }

note() { printf '%s    %s%s\n' "$dim" "$*" "$plain" >&2; }

die() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

# Runs the integration tests of any tier whose names contain one of the arguments, one at a time and without a timeout.
integration_tests() {
    local run=(cargo test --locked --profile "$profile" --package dancu --test it -- --include-ignored "$@") listed
    listed=$("${run[@]}" --list)
    [[ $listed == *': test'* ]] || die "no test matches $*"
    "${run[@]}" --nocapture --test-threads 1
}

# Runs cargo with the bundled RocksDB, even if scripts/setup chose the prebuilt one. Cargo
# looks for its configuration above the working directory, so it is started outside this tree. Paths must be absolute.
bundled_cargo() {
    CARGO_TARGET_DIR=$target_dir env --chdir / cargo --config "$PWD/.cargo/compilers.toml" "$1" --manifest-path "$PWD/Cargo.toml" "${@:2}"
}

# Unpacks a git revision into the empty directory $2. It must be outside this tree, or cargo would merge the two configurations.
# The files get the current time as their mtime, so that cargo does not mistake them for those of an earlier build.
unpack_revision() { git archive "$1" | tar --extract --touch --directory "$2"; }

# Runs cargo in the unpacked revision $1 with this tree's RocksDB: the prebuilt library, or the cached objects.
cargo_in() {
    local prebuilt=$PWD/.cargo/prebuilt-rocksdb.toml options=()
    [ ! -e "$prebuilt" ] || options=(--config "$prebuilt")
    CXX=$PWD/scripts/compiler/clang++ env --chdir "$1" cargo "${options[@]}" "${@:2}"
}

# Runs a command with its own mounts, processes and loopback interface, all of which end with it. Needs root.
isolated() {
    # shellcheck disable=SC2016 # The inner shell expands it.
    unshare --mount --net --pid --fork --mount-proc --kill-child \
        env no_proxy='*' PYTHONDONTWRITEBYTECODE=1 PYTHONUNBUFFERED=1 sh -ec 'ip link set lo up; "$@"' sh "$@"
}

# The comment at the top of the script is its help text.
help_and_exit() {
    awk 'NR > 1 { if (!/^#/) exit; sub(/^# ?/, ""); print }' "$script"
    exit 0
}

# For scripts that take no argument but --help.
no_arguments() {
    case "${1:-}" in
        '') ;;
        -h | --help) help_and_exit ;;
        *) die "unknown argument '$1'; see $0 --help" ;;
    esac
}
