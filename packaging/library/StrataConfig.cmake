# find_package(Strata) gives Strata::strata, the store within a program,
# Strata::member, a cluster member within a program, and Strata::client, for
# clusters. Each has its own archive, and links what that needs.
# Strata::raft and Strata::wal are those layers without the store.
# Strata::postgres, if it is installed, is the PostgreSQL plug-in.
# Strata::c is the C API, a shared library.
get_filename_component(_strata_prefix "${CMAKE_CURRENT_LIST_DIR}/../../.." ABSOLUTE)

function(_strata_target name archive)
  if(TARGET Strata::${name} OR NOT EXISTS "${_strata_prefix}/lib/lib${archive}.a")
    return()
  endif()
  add_library(Strata::${name} STATIC IMPORTED)
  set_target_properties(Strata::${name} PROPERTIES
    IMPORTED_LOCATION "${_strata_prefix}/lib/lib${archive}.a"
    INTERFACE_COMPILE_FEATURES cxx_std_20
    INTERFACE_INCLUDE_DIRECTORIES "${_strata_prefix}/include"
    INTERFACE_LINK_LIBRARIES "${ARGN}")
endfunction()

_strata_target(strata strata protobuf leveldb crypto crypt zstd)
_strata_target(client strata-client nghttp2 ssl crypto z)
_strata_target(member strata-member protobuf leveldb nghttp2 ssl crypto crypt cares zstd z)
_strata_target(raft strata-raft ssl crypto zstd)
_strata_target(wal strata-wal)

if(NOT TARGET Strata::postgres AND EXISTS "${_strata_prefix}/lib/libstrata-postgres.a")
  add_library(Strata::postgres STATIC IMPORTED)
  set_target_properties(Strata::postgres PROPERTIES
    IMPORTED_LOCATION "${_strata_prefix}/lib/libstrata-postgres.a"
    INTERFACE_LINK_LIBRARIES "Strata::strata;pq")
endif()

if(NOT TARGET Strata::c AND EXISTS "${_strata_prefix}/lib/libstrata-c.so.1")
  add_library(Strata::c SHARED IMPORTED)
  set_target_properties(Strata::c PROPERTIES
    IMPORTED_LOCATION "${_strata_prefix}/lib/libstrata-c.so.1"
    IMPORTED_SONAME libstrata-c.so.1
    INTERFACE_INCLUDE_DIRECTORIES "${_strata_prefix}/include")
endif()
