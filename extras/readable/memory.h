#pragma once

#include <cstddef>
#include <string_view>

// Upper bounds on the bytes that this library allocates for a value, for a
// server that must reserve them first. The size of a value says little: a long
// string takes a few times its size, and "[0,0,0,...]" a hundred times. So
// these functions count its elements, without allocating.
namespace strata::readable {

// For JsonFromText of any text.
size_t MemoryToParseJson(std::string_view text);
// For Render without a previous value, or DecodeObject. It includes a copy of
// the text with escapes, as VisibleText or a JSON response has.
size_t MemoryToRender(std::string_view value);
// For Patch, and for CompareObjects. Pass "" for a key that does not exist.
size_t MemoryToPatch(std::string_view before, std::string_view after);
size_t MemoryToCompare(std::string_view before, std::string_view after);

}  // namespace strata::readable
