#ifndef STRATA_RECIPES_TESTING_MAKE_DB_H_
#define STRATA_RECIPES_TESTING_MAKE_DB_H_

#include <memory>

#include "strata/db.h"

namespace strata {

// Returns an empty store for one test. The library that the test is linked with
// decides where the store runs.
std::unique_ptr<Db> MakeDb();

}  // namespace strata

#endif  // STRATA_RECIPES_TESTING_MAKE_DB_H_
