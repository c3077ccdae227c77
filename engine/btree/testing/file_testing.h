#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/btree/page/meta.h"

// A whole file in memory, for tests that damage it or write it as bbolt would.
namespace strata::engine::btree {

struct Layout {
  int slot = 0;  // of the newest meta
  Meta meta;
  // For each page of the file, the first of those it belongs to; 0 for what
  // the newest state does not use, and for page 0.
  std::vector<uint64_t> first_of;

  bool used(uint64_t page) const {
    return page < 2 || (page < first_of.size() && first_of[page] != 0);
  }
};

// REQUIRES: a sound file
Layout LayoutOf(const std::string& file);

// The pages that the newest state uses, without overflow pages, in file order.
std::vector<uint64_t> FirstPages(const Layout& layout);

// Takes the page's checksum out, as if bbolt had written it.
void ClearChecksum(std::string* file, const Layout& layout, uint64_t first);
// Takes the mark out.
void ClearMark(std::string* file, const Layout& layout, int slot);
// The file as bbolt would have written it.
std::string WithoutChecksums(std::string file);
// Whether meta `slot` has it.
bool HasMark(const std::string& file, const Layout& layout, int slot);

// The file as release 1.1 would have written it, so that a test can change a
// page and seal it again.
std::string WithoutLinks(std::string file);

}  // namespace strata::engine::btree
