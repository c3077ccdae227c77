#ifndef STRATA_INCLUDE_STRATA_VERSION_H_
#define STRATA_INCLUDE_STRATA_VERSION_H_

namespace strata {

// The version of the programs, the libraries and the packages. Every build and
// package reads it from this line.
inline constexpr char kVersion[] = "1.4.0";

// The git commit that the linked library was built from: twelve hex digits,
// followed by "-dirty" if files were modified. It is "unknown" if the source
// came without that information.
const char* SourceCommit();

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_VERSION_H_
