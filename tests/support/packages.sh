#!/usr/bin/env bash
# Installs the Debian packages that this project needs, and only those that are missing.
set -euo pipefail

usage() {
    cat <<'END'
usage: packages.sh SET...
       packages.sh -- PACKAGE...

  build    Ninja, and the libraries of the client and its tools
  broker   RabbitMQ, for a private node; its system service is not started
  fast-tests, default-tests, extra-tests
           what each tier of tests/run.sh needs besides; a tier includes those before it
  test-libraries, other-brokers
           the parts of extra-tests that CMake looks for, and that install newer RabbitMQ versions
  docs     Doxygen and Sphinx, for the CMake target `docs`
  packaging what cpack needs for Debian packages
  recipes  Go, PostgreSQL and npm, for the programs in the manual
  matrix   what the tests with other compilers share
  fuzz     clang 22 with libFuzzer, and what reads its coverage
  peers    the clients and tools that tests/bench/peers.py and handlers.py compare with
  captures what recording tests/data/captures anew needs besides

Needs root or sudo only when something is missing. CI=true never asks for a password.
END
}

# Other builds of Node.js include npm, and conflict with Debian's.
node_packages() {
    command -v npm >/dev/null || echo nodejs npm
}

packages_of() {
    case $1 in
    build)
        echo binutils libc6-dev ninja-build libasio-dev libssl-dev libcli11-dev \
            libhttp-parser-dev libutfcpp-dev nlohmann-json3-dev
        ;;
    broker) echo rabbitmq-server ;;
    fast-tests) echo doctest-dev libpugixml-dev amqp-specs openssl mold tzdata python3 ;;
    default-tests)
        packages_of fast-tests
        echo amqp-tools python3-pika procps
        ;;
    test-libraries)
        echo libbenchmark-dev librabbitmq-dev libsqlite3-dev libuv1-dev qt6-base-dev pkg-config
        ;;
    other-brokers) echo debootstrap ;;
    extra-tests)
        packages_of default-tests
        packages_of test-libraries
        packages_of other-brokers
        packages_of docs
        echo strace valgrind clang-format-22 clang-tidy-22 faketime shellcheck flake8 mypy lowdown \
            man-db zsh fish lintian busybox-static python3-kubernetes python3-yaml git iproute2 \
            prometheus microsocks tinyproxy-bin socat nodejs php-cli ruby perl tmux python3-croniter \
            softhsm2 libengine-pkcs11-openssl g++-12 parallel
        ;;
    docs) echo doxygen python3-sphinx python3-myst-parser furo ;;
    packaging) echo dpkg-dev file ;;
    recipes)
        echo golang-go postgresql
        node_packages
        ;;
    matrix) echo doctest-dev openssl debootstrap python3-pika microsocks tinyproxy-bin socat ;;
    fuzz) echo clang-22 libclang-rt-22-dev llvm-22 ;;
    peers)
        echo librabbitmq-dev golang-go golang-github-rabbitmq-amqp091-go-dev python3-pika \
            amqp-tools strace valgrind python3-celery parallel time
        node_packages
        ;;
    captures)
        echo tshark python3-pika python3-amqp amqp-tools ruby-bunny librabbitmq-dev golang-go \
            golang-github-rabbitmq-amqp091-go-dev
        ;;
    *) echo "packages.sh: no package set '$1'" >&2 && return 64 ;;
    esac
}

is_installed() {
    # One word per architecture of the package; not-installed is one, too.
    [[ $(dpkg-query -W -f ' ${db:Status-Status} ' "$1" 2>/dev/null) == *" installed "* ]]
}

as_root() {
    if ((EUID == 0)); then
        "$@"
    elif [[ ${CI:-} == true ]]; then
        sudo -n "$@"
    else
        sudo "$@"
    fi
}

install_missing() {
    local log status=0
    log=$(mktemp)
    # sudo drops the environment, hence `env` behind it.
    local -a apt=(env DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 apt-get -y -q
        -o Acquire::Retries=3 -o DPkg::Lock::Timeout=300)
    {
        as_root "${apt[@]}" update &&
            as_root "${apt[@]}" install --no-install-recommends "$@"
    } </dev/null >"$log" 2>&1 || status=$?
    ((status == 0)) || cat "$log" >&2
    rm -f "$log"
    return "$status"
}

# Debian starts a service as soon as it is installed. We only need the files of these
# servers, and must open no port. So if we install them, and the administrator has no policy of his
# own, services stay off while apt runs and at the next boot.
policy=/usr/sbin/policy-rc.d

forbid_services() {
    [[ ! -e $policy ]] || return 0
    trap 'as_root rm -f "$policy"' EXIT
    printf '#!/bin/sh\nexit 101\n' | as_root tee "$policy" >/dev/null
    as_root chmod 755 "$policy"
}

disable_services() { # disable_services UNIT...
    if command -v systemctl >/dev/null; then
        as_root systemctl disable "$@" || true
    fi >/dev/null 2>&1
}

main() {
    local set packages='' package
    local -a missing=()
    case ${1:-} in
    -h | --help) usage && return ;;
    '') usage >&2 && return 64 ;;
    --) packages=${*:2} ;;
    *) for set in "$@"; do packages+=" $(packages_of "$set")"; done ;;
    esac
    for package in $packages; do
        is_installed "$package" || missing+=("$package")
    done
    ((${#missing[@]} > 0)) || return 0
    local command="apt-get install --no-install-recommends ${missing[*]}"
    if ! command -v apt-get >/dev/null; then
        echo "packages.sh: no apt-get here; please install: ${missing[*]}" >&2
        return 1
    fi
    if ((EUID != 0)) && ! command -v sudo >/dev/null; then
        printf '%s\n' "packages.sh: packages are missing, and we are neither root nor have sudo." \
            "As root, please run: $command" >&2
        return 1
    fi
    local -a units=()
    if [[ " ${missing[*]} " == *" rabbitmq-server "* ]]; then
        units+=(rabbitmq-server.service epmd.service epmd.socket)
    fi
    if [[ " ${missing[*]} " == *" prometheus "* ]]; then units+=(prometheus.service); fi
    if [[ " ${missing[*]} " == *" postgresql "* ]]; then units+=(postgresql.service); fi
    if ((${#units[@]} > 0)); then
        forbid_services
        install_missing "${missing[@]}"
        disable_services "${units[@]}"
    else
        install_missing "${missing[@]}"
    fi
}

main "$@"
