#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/types.h"
#include "engine/store/store.h"

namespace strata::console {

// One level of the keys as a tree of folders, cut at '/', as
//
//   /a/1  /a/2  /b          below "":  /a/ (a folder with 2 keys), /b
//
// A '/' at the beginning of a name belongs to it.
struct KeyLevelRequest {
  std::string prefix = {};
  std::string from = {};   // `next` of the page before; empty: the first page
  Revision revision = {};  // 0: the newest
  size_t max_entries = 100;
  // The page also ends once its keys have this many bytes.
  size_t max_bytes = 256 << 10;
};

struct KeyLevel {
  struct Entry {
    std::string key = {};  // whole; a folder's ends with '/'
    bool is_folder = false;
    int64_t keys_now = 0;  // of a folder: at the newest revision
  };
  std::vector<Entry> entries = {};
  std::string next = {};  // where the next page begins; empty: that was all
  Revision revision = {};
};

// Costs a few searches for each entry, however many keys lie below a folder:
// only deleted keys that are not yet compacted have to be scanned. The errors
// are Store::Range's.
StatusOr<KeyLevel> ReadKeyLevel(const engine::Store& store,
                                const KeyLevelRequest& request);

}  // namespace strata::console
