# The functions that the output of cmake_targets.py calls. Each Bazel target is an object library,
# and each public library has the objects that it needs. So a file is compiled at most once, and
# the libraries link in any order. NEEDS takes names from dependencies.cmake.

# These apply only to Strata's directory.
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
set(CMAKE_CXX_VISIBILITY_PRESET default)  # the C library exports by a version script
set(CMAKE_CXX_CLANG_TIDY "")
set(CMAKE_UNITY_BUILD OFF)
set(CMAKE_AUTOMOC OFF)
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  add_compile_options(--param=ggc-min-heapsize=400000)  # compiles faster; see .bazelrc
else()
  set(CMAKE_DISABLE_PRECOMPILE_HEADERS ON)  # Clang refuses one that was built with other flags
endif()
# -w, because the parent's warnings and -Werror are meant for its own code.
add_compile_options(-w -pthread -fno-semantic-interposition -ffunction-sections -fdata-sections)
# -iquote is searched before the parent's include_directories, which may have a base/status.h too.
add_compile_options("-iquote${PROJECT_SOURCE_DIR}" "-iquote${PROJECT_SOURCE_DIR}/include")
include_directories(BEFORE "${PROJECT_BINARY_DIR}/messages" "${PROJECT_BINARY_DIR}/messages/strata")

function(_strata_objects target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" PRECOMPILED "SOURCES;NEEDS;AFTER")
  add_library(${target} OBJECT EXCLUDE_FROM_ALL ${arg_SOURCES})
  list(TRANSFORM arg_NEEDS PREPEND strata_system_)
  target_link_libraries(${target} PRIVATE ${arg_NEEDS})
  if(arg_PRECOMPILED AND NOT CMAKE_DISABLE_PRECOMPILE_HEADERS)
    target_precompile_headers(${target} REUSE_FROM ${arg_PRECOMPILED})
  endif()
  if(arg_AFTER)
    add_dependencies(${target} ${arg_AFTER})
  endif()
endfunction()

function(_strata_precompiled target)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "HEADERS;NEEDS")
  file(CONFIGURE OUTPUT empty.cc CONTENT "\n")
  _strata_objects(${target} SOURCES "${PROJECT_BINARY_DIR}/empty.cc" NEEDS ${arg_NEEDS})
  target_precompile_headers(${target} PRIVATE ${arg_HEADERS})
endfunction()

# Runs `script` of tools/build, with the output as its first argument.
function(_strata_generate output script)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "ARGUMENTS;INPUTS")
  add_custom_command(OUTPUT "${output}"
    COMMAND Python3::Interpreter -B tools/build/${script} "${output}" ${arg_ARGUMENTS} ${arg_INPUTS}
    DEPENDS tools/build/${script} ${arg_INPUTS}
    WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" VERBATIM)
endfunction()

function(_strata_source_commit target output)
  add_custom_target(${target} BYPRODUCTS "${output}"
    COMMAND Python3::Interpreter -B "${PROJECT_SOURCE_DIR}/tools/build/source_commit.py" "${output}"
    COMMENT "Reading Strata's commit" VERBATIM)
endfunction()

# tools/build/proto.bzl explains the prefix strata/.
function(_strata_protoc target package)
  cmake_parse_arguments(PARSE_ARGV 2 arg "" "" "INPUTS;OUTPUTS")
  file(MAKE_DIRECTORY "${PROJECT_BINARY_DIR}/messages")
  add_custom_command(OUTPUT ${arg_OUTPUTS}
    COMMAND protobuf::protoc -Istrata/${package}=${package}
      "--cpp_out=${PROJECT_BINARY_DIR}/messages" ${arg_INPUTS}
    DEPENDS ${arg_INPUTS} $<TARGET_NAME_IF_EXISTS:protobuf::protoc>
    WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" VERBATIM)
  add_custom_target(${target} DEPENDS ${arg_OUTPUTS})
endfunction()

# If a dependency is missing, defines Strata::`name` so that only a project that links it fails:
# CMake takes the message for an unknown target, because it contains "::", and prints it.
function(_strata_require name)
  set(missing "")
  foreach(need IN LISTS ARGN)
    if(NOT TARGET strata_system_${need})
      message(FATAL_ERROR "add ${need} to packaging/library/dependencies.cmake")
    endif()
    list(APPEND missing ${strata_missing_${need}})
  endforeach()
  if(missing)
    list(REMOVE_DUPLICATES missing)
    list(JOIN missing " and " missing)
    set(text "Strata::${name} needs ${missing}. Install what is missing, or set CMAKE_PREFIX_PATH")
    if(STRATA_PYTHON AND name STREQUAL "c")
      message(FATAL_ERROR "${text}")
    endif()
    add_library(Strata::${name} INTERFACE IMPORTED GLOBAL)
    set_property(TARGET Strata::${name} PROPERTY INTERFACE_LINK_LIBRARIES "${text}")
  endif()
endfunction()

function(_strata_library name)
  cmake_parse_arguments(PARSE_ARGV 1 arg "" "" "OBJECTS;NEEDS")
  set(required ${arg_NEEDS})
  if(name STREQUAL "c")
    list(APPEND required snappy)  # for its private copy of LevelDB
  endif()
  _strata_require(${name} ${required})
  if(TARGET Strata::${name})
    return()
  endif()
  set(target strata_${name})
  list(TRANSFORM arg_OBJECTS REPLACE ".+" "$<TARGET_OBJECTS:\\0>")
  if(name STREQUAL "c")
    _strata_c_library(${arg_OBJECTS})
  else()
    add_library(${target} STATIC EXCLUDE_FROM_ALL ${arg_OBJECTS})
    target_compile_features(${target} INTERFACE cxx_std_20)  # enough for the headers
  endif()
  target_include_directories(${target} SYSTEM INTERFACE "${PROJECT_BINARY_DIR}/include")
  list(TRANSFORM arg_NEEDS PREPEND strata_system_)
  target_link_libraries(${target} PRIVATE ${arg_NEEDS} -pthread ${CMAKE_DL_LIBS})
  add_library(Strata::${name} ALIAS ${target})
endfunction()

# library/c/BUILD.bazel explains the linker's options.
function(_strata_c_library)
  set(exports "${PROJECT_SOURCE_DIR}/library/c/exports.lds")
  add_library(strata_c SHARED EXCLUDE_FROM_ALL ${ARGN} library/c/optional_static_tls.cc)
  set_target_properties(strata_c PROPERTIES OUTPUT_NAME strata-c SOVERSION 1 LINK_DEPENDS "${exports}")
  target_link_options(strata_c PRIVATE "LINKER:--version-script=${exports}"
    LINKER:--exclude-libs,ALL,-z,nodelete,--gc-sections,-Bsymbolic,--as-needed)

  # Later versions of protobuf need Abseil, which few systems have as static libraries.
  _strata_archives(archives protobuf leveldb snappy nghttp2 cares zstd)
  if(archives AND Protobuf_VERSION MATCHES "^3\\.21\\.")
    target_sources(strata_c PRIVATE library/c/static_protobuf.cc)
    target_link_options(strata_c PRIVATE LINKER:--wrap=stderr -static-libstdc++)
    target_link_libraries(strata_c PRIVATE ${archives})
  else()
    message(STATUS "Strata::c will link shared libraries. Private copies need protobuf 3.21, and static "
      "libraries of protobuf, LevelDB, Snappy, nghttp2, c-ares and zstd")
  endif()

  if(STRATA_SELF_CONTAINED)
    _strata_archives(archives ssl crypto crypt zlib)
    target_sources(strata_c PRIVATE library/c/self_contained.cc)
    target_link_options(strata_c PRIVATE LINKER:--no-undefined,--wrap=arc4random_buf
      LINKER:--wrap=X509_get_default_cert_file,--wrap=X509_get_default_cert_dir)
    target_link_libraries(strata_c PRIVATE ${archives})
  endif()
endfunction()

function(_strata_python_extension)
  if(NOT STRATA_PYTHON)
    return()
  endif()
  cmake_parse_arguments(PARSE_ARGV 0 arg "" "" "SOURCES;OPTIONS")
  find_package(Python3 QUIET COMPONENTS Interpreter Development.Module)
  if(NOT TARGET Python3::Module)
    message(FATAL_ERROR "The Python module needs Python.h (Debian: libpython3-dev, conda-forge: python)")
  endif()
  add_library(strata_python MODULE ${arg_SOURCES})
  set_target_properties(strata_python PROPERTIES PREFIX "" OUTPUT_NAME _core.abi3)
  target_compile_options(strata_python PRIVATE ${arg_OPTIONS})
  target_link_libraries(strata_python PRIVATE Python3::Module)
  target_link_options(strata_python PRIVATE $<$<BOOL:${STRATA_SELF_CONTAINED}>:-static-libstdc++>
    "LINKER:--as-needed,--gc-sections,--version-script=${PROJECT_SOURCE_DIR}/library/python/exports.lds")
  add_dependencies(strata_python strata_c)
endfunction()
