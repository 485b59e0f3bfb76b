# Checked with actionlint. It has not run on GitHub yet.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    container:
      image: debian:12
      # The tests leave orphans for init to reap, and create mounts and network namespaces.
      options: --init --privileged
    steps:
      - name: Install git, so that the checkout has a history
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl git
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # for the linter, and the number of commits selects the rotating tests
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - name: Install GCC 16 and CMake 4.4
        run: |
          tools/install_toolchain.sh "$RUNNER_TEMP/gcc-16"
          echo "$RUNNER_TEMP/gcc-16/bin" >>"$GITHUB_PATH"
      - run: .ci/run

  # The library and its tests without a broker. Remove continue-on-error once a job has passed.
  macos:
    runs-on: macos-15
    timeout-minutes: 45
    continue-on-error: true
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: |
          brew install asio cmake doctest llvm ninja openssl@3
          echo "CXX=$(brew --prefix llvm)/bin/clang++" >>"$GITHUB_ENV"
          echo "$(brew --prefix openssl@3)/bin" >>"$GITHUB_PATH" # for the tests' certificates
      - run: cmake --preset library-tests -DOPENSSL_ROOT_DIR="$(brew --prefix openssl@3)"
      - run: cmake --build --preset library-tests -- -k0
      - run: ctest --preset library-tests

  msvc:
    runs-on: windows-2022
    timeout-minutes: 60
    continue-on-error: true
    defaults:
      run:
        shell: bash
    env:
      TASKWIRE_TEST_WINDOWS_STORE: 1 # the tests may change this machine's certificate store
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: pip install 'cmake>=4.4'
      - run: vcpkg install asio doctest openssl --triplet x64-windows
      - run: >
          cmake --preset library-tests -G "Visual Studio 17 2022"
          --toolchain "$VCPKG_INSTALLATION_ROOT/scripts/buildsystems/vcpkg.cmake"
      - run: cmake --build build/library-tests --config Debug --target tests-fast --parallel
      - run: ctest --preset library-tests -C Debug
