#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "extras/archive/store/object_store.h"

namespace strata::archive {

// Opens stores that share their objects, as processes do.
using StoreOpener = std::function<std::unique_ptr<ObjectStore>()>;

// The tests of object_store.h. The parameter prepares an empty destination.
class StoreContract
    : public testing::TestWithParam<std::function<StoreOpener()>> {
 protected:
  const StoreOpener open_ = GetParam()();
  const std::unique_ptr<ObjectStore> store_ = open_();
};

// The names that List returns, or its error as the only element.
std::vector<std::string> ListNames(ObjectStore* store,
                                   const std::string& folder = "",
                                   const std::string& after = "",
                                   size_t limit = SIZE_MAX);

}  // namespace strata::archive
