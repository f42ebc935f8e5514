# The programs that run in the kernel: C -> BPF object -> skeleton header. The target NAME_skeleton carries the header's directory
# and, to whatever links it, the dependency on its generation.

# <asm/types.h> lies in the folder of the host's architecture, which -target bpf does not search.
set(bpf_includes)
if(CMAKE_C_LIBRARY_ARCHITECTURE)
  set(bpf_includes -I${CMAKE_SYSROOT}/usr/include/${CMAKE_C_LIBRARY_ARCHITECTURE})
endif()

# BTF needs -g, which also emits DWARF. libbpf reads neither DWARF nor the relocations of .BTF.ext when it loads an object. Together they
# are almost half of it, and the daemon would keep them in locked memory. A build without llvm-strip works all the same.
find_program(VIPD_LLVM_STRIP NAMES llvm-strip llvm-strip-14)

# Makes TARGET_skeleton of src/io/FOLDER/NAME.bpf.c. Further arguments are the headers of src/ that it includes.
# -mcpu=v1 was the default before clang 20. Linux 6.1 and 6.12 reject the code of later instruction sets from a process without CAP_PERFMON.
function(bpf_skeleton target clang folder name)
  set(source ${PROJECT_SOURCE_DIR}/src/io/${folder}/${name}.bpf.c)
  set(dir ${PROJECT_BINARY_DIR}/${target})
  file(MAKE_DIRECTORY ${dir})
  list(TRANSFORM ARGN PREPEND ${PROJECT_SOURCE_DIR}/src/ OUTPUT_VARIABLE headers)
  set(strip_command)
  if(VIPD_LLVM_STRIP)
    set(strip_command COMMAND ${VIPD_LLVM_STRIP} --strip-debug --remove-section=.rel.BTF.ext ${dir}/${name}.bpf.o)
  endif()
  add_custom_command(
    OUTPUT ${dir}/${name}.bpf.o
    COMMAND ${CMAKE_C_COMPILER_LAUNCHER} ${clang} -target bpf -mcpu=v1 -O2 -g -Wall -Wextra -Wno-unused-parameter -Werror -I${PROJECT_SOURCE_DIR}/src ${bpf_includes}
      -DHOST_POINTER_SIZE=${CMAKE_SIZEOF_VOID_P} -ffile-prefix-map=${PROJECT_SOURCE_DIR}=. -fdebug-compilation-dir=.
      -c ${source} -o ${dir}/${name}.bpf.o
    ${strip_command}
    DEPENDS ${source} ${headers}
    COMMENT "Compiling the kernel's program ${name}"
    VERBATIM)
  # Written beside and renamed: a failed bpftool must not leave an empty header that looks up to date.
  add_custom_command(
    OUTPUT ${dir}/${name}.skel.h
    COMMAND sh -c "{ echo '/* NOLINTBEGIN: generated */' && \"$0\" gen skeleton \"$1\" name ${name}_bpf && echo '/* NOLINTEND */'; } > \"$2.new\" && mv \"$2.new\" \"$2\""
      ${VIPD_BPFTOOL} ${dir}/${name}.bpf.o ${dir}/${name}.skel.h
    DEPENDS ${dir}/${name}.bpf.o
    COMMENT "Generating the skeleton of ${name}"
    VERBATIM)
  add_custom_target(${target}_skeleton_header DEPENDS ${dir}/${name}.skel.h)

  add_library(${target}_skeleton INTERFACE)
  target_include_directories(${target}_skeleton SYSTEM INTERFACE ${dir})
  add_dependencies(${target}_skeleton ${target}_skeleton_header)

  # It matches src/io/*.c, but is not for the host's compiler.
  set_source_files_properties(${source} PROPERTIES HEADER_FILE_ONLY ON)
endfunction()

# Makes the targets PREFIXfence_skeleton and PREFIXbalance_skeleton with that compiler.
function(bpf_skeletons prefix clang)
  file(GLOB fence RELATIVE ${PROJECT_SOURCE_DIR}/src CONFIGURE_DEPENDS src/io/fence/ebpf/*.bpf.h src/io/fence/ebpf/*map.h)
  bpf_skeleton(${prefix}fence ${clang} fence/ebpf fence ${fence} placement/slot_hash.h)
  file(GLOB balance RELATIVE ${PROJECT_SOURCE_DIR}/src CONFIGURE_DEPENDS src/io/balance/*.bpf.h)
  bpf_skeleton(${prefix}balance ${clang} balance balance io/balance/map.h io/balance/flow_open.h ${balance} ${fence} placement/slot_hash.h)
endfunction()
bpf_skeletons("" ${VIPD_CLANG})
