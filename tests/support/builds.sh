# Sourced by tests/run.sh: how the builds are configured and compiled.
# A BUILD is unoptimised, optimised, asan or tsan.
# shellcheck shell=bash
: "${root:?}"

declare -A sanitizers=([asan]='address,undefined' [tsan]=thread)

# Sources that are compiled together instantiate each template once, which saves most of the time.
common_options=(-G Ninja -DTASKWIRE_BUILD_TESTS=ON -DTASKWIRE_BUILD_CODEGEN=ON -DTASKWIRE_WERROR=ON
    -DTASKWIRE_UNITY_BUILD=ON -DTASKWIRE_UNITY_TESTS=ON -DTASKWIRE_RABBITMQ_ROOTS="$root/build/rabbitmq")
# Programs that are measured, packaged or put under load are built like a release.
release_options=(-DCMAKE_BUILD_TYPE=RelWithDebInfo '-DCMAKE_CXX_FLAGS_RELWITHDEBINFO=-O2 -g1 -DNDEBUG')
# All else aims at a short build.
quick_options=(-DCMAKE_BUILD_TYPE=Debug -DTASKWIRE_PRECOMPILE=ON
    -DCMAKE_EXE_LINKER_FLAGS=-fuse-ld=mold)

# Without this setting ccache skips every source that uses a precompiled header.
export CCACHE_SLOPPINESS=pch_defines,time_macros

# The presets have folders of their own, with other options.
folder_of() { # folder_of BUILD
    if [[ $1 == unoptimised ]]; then echo build/tests; else echo "build/tests-$1"; fi
}

configure() { # configure BUILD CMAKE-OPTION...
    local folder options
    folder=$root/$(folder_of "$1")
    case $1 in
    unoptimised) options=("${quick_options[@]}" -DCMAKE_CXX_FLAGS_DEBUG=-O0) ;;
    optimised) options=("${release_options[@]}") ;;
    *) options=("${quick_options[@]}" '-DCMAKE_CXX_FLAGS_DEBUG=-O0 -g1'
        -DTASKWIRE_SANITIZE="${sanitizers[$1]}") ;;
    esac
    mkdir -p "$folder"
    quietly "$folder/build.log" cmake -S "$root" -B "$folder" "${common_options[@]}" "${options[@]}" \
        -DCMAKE_CXX_COMPILER_LAUNCHER="$(command -v ccache)" "${@:2}"
}

compile() { # compile BUILD TARGET...
    local folder
    folder=$root/$(folder_of "$1")
    (($# > 1)) || return 0
    quietly "$folder/build.log" cmake --build "$folder" --target "${@:2}"
}

background_pids=()

# Compiles with the lowest priority. It reports no error, so `compile` must follow. Linux may share
# the CPU between sessions first, and each broker has its own, so `nice` alone is not enough.
compile_in_background() { # compile_in_background BUILD TARGET...
    setsid sh -c 'echo 19 >/proc/self/autogroup; exec nice -n 19 "$@"' sh \
        ninja -C "$root/$(folder_of "$1")" "${@:2}" </dev/null >/dev/null 2>&1 &
    background_pids+=($!)
}

await_background_builds() {
    ((${#background_pids[@]} == 0)) || wait "${background_pids[@]}" || true
    background_pids=()
}

stop_background_builds() {
    jobs -pr | xargs -r kill
    await_background_builds
}
