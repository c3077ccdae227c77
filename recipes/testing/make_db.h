#pragma once

#include <memory>

#include "strata/db.h"

namespace strata {

// Returns an empty store for one test. The library that the test is linked with
// decides where the store runs.
std::unique_ptr<Db> MakeDb();

}  // namespace strata
