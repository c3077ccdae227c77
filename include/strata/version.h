#ifndef STRATA_INCLUDE_STRATA_VERSION_H_
#define STRATA_INCLUDE_STRATA_VERSION_H_

namespace strata {

// Of the programs, the library and the packages.
inline constexpr char kVersion[] = "0.1.0";

}  // namespace strata

#endif  // STRATA_INCLUDE_STRATA_VERSION_H_
