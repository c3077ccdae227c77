#pragma once

#include <map>
#include <string>

#include "base/env.h"
#include "engine/btree/zstd/codec.h"

namespace strata::engine::btree {

// Copies of a database's dictionaries outside its file, for a repair: the two
// in the file are often neighbors, and without them all rows are lost.
//
// They are among the index files, because a dictionary has pieces of values.
// An older release would not replace them in a purge, but it removes all
// unknown files there when it starts. Used by one thread.
class DictionaryFiles {
 public:
  using Dictionaries = std::map<DictionaryId, std::string>;

  // Only a data directory's database has any.
  DictionaryFiles(Env* env, const std::string& database);

  // Those that are intact.
  Dictionaries Read() const;
  // These two leave exactly `wanted`, durably.
  Status RemoveAllBut(const Dictionaries& wanted) const;
  Status AddMissing(const Dictionaries& wanted) const;

 private:
  std::string PathOf(DictionaryId id) const;
  StatusOr<std::map<std::string, DictionaryId>> List() const;

  Env* env_;
  std::string directory_;  // empty: there are none
};

}  // namespace strata::engine::btree
