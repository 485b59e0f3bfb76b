# GNU ar and ld take minutes for these unoptimised objects, and Debian's mingw-w64 calls no other
# linker.
set(CMAKE_CXX_CREATE_STATIC_LIBRARY "llvm-ar-22 rcs <TARGET> <OBJECTS>")
execute_process(COMMAND ${CMAKE_CXX_COMPILER} -print-libgcc-file-name OUTPUT_VARIABLE libgcc)
cmake_path(GET libgcc PARENT_PATH runtime_folder)
cmake_path(SET root NORMALIZE ${CMAKE_CURRENT_LIST_DIR}/../../../build/cross/root)
set(CMAKE_CXX_LINK_EXECUTABLE "clang++-22 --target=x86_64-w64-mingw32 -fuse-ld=lld -static -pthread \
    --sysroot=${root}/usr -L${root}${runtime_folder} <OBJECTS> -o <TARGET> <LINK_LIBRARIES>")
