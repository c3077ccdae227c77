#pragma once

#include <memory>

#include "engine/backend.h"

namespace strata::engine {

// std::map per table: the reference the other backends are tested against.
// Durable for as long as the process lives.
std::unique_ptr<Backend> NewMemBackend();

}  // namespace strata::engine
