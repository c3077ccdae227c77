# Strata's libraries for CMake projects that use FetchContent or add_subdirectory (docs/install.md).
# Bazel is the project's own build, and the sources come from its BUILD.bazel files.
cmake_minimum_required(VERSION 4.4)

file(STRINGS include/strata/version.h version REGEX "kVersion\\[\\] =")
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" version "${version}")
project(Strata VERSION ${version} LANGUAGES CXX)

set(oldest_GNU 16)
set(oldest_Clang 22)
if(CMAKE_CXX_COMPILER_VERSION VERSION_LESS "${oldest_${CMAKE_CXX_COMPILER_ID}}")
  message(FATAL_ERROR "Strata needs GCC ${oldest_GNU} or Clang ${oldest_Clang}, but ${CMAKE_CXX_COMPILER} has the "
    "version ${CMAKE_CXX_COMPILER_VERSION}. Set CMAKE_CXX_COMPILER to a newer one, in a new build directory")
endif()

option(STRATA_PYTHON "Define strata_python, the Python module's extension" OFF)
option(STRATA_SELF_CONTAINED "Also link OpenSSL, zlib and libcrypt into Strata::c" OFF)
mark_as_advanced(STRATA_PYTHON STRATA_SELF_CONTAINED)

include(packaging/library/dependencies.cmake)
include(packaging/library/rules.cmake)

execute_process(
  COMMAND "${Python3_EXECUTABLE}" -B packaging/library/cmake_targets.py "${PROJECT_BINARY_DIR}"
  WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}"
  COMMAND_ERROR_IS_FATAL ANY)
include("${PROJECT_BINARY_DIR}/targets.cmake")
include(packaging/library/install.cmake)
