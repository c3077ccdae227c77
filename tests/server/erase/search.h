#pragma once

#include <set>
#include <string>

#include "base/env.h"
#include "engine/btree/zstd/codec.h"

namespace strata::erase_testing {

// Searches files as someone with the disk would: in their bytes, in every zstd
// frame wherever it is, and in the blocks of LevelDB's tables. It keeps the
// zstd dictionaries that it has seen, to read frames that have lost theirs.
class Search {
 public:
  explicit Search(Env* env) : env_(env) {}

  // Returns the files at or below `path` that contain `text`.
  std::set<std::string> Find(const std::string& path, const std::string& text);
  // Whether the last Find has met its text in the newest dictionary.
  bool in_dictionary() const { return in_dictionary_; }

 private:
  void Walk(const std::string& path, const std::string& text,
            std::set<std::string>* found);
  void ReadDictionaries(const std::string& path, const std::string& text);
  std::string CompressedRows(const std::string& bytes) const;

  Env* const env_;
  engine::btree::RowDecompressor::Dictionaries dictionaries_;
  bool in_dictionary_ = false;
};

}  // namespace strata::erase_testing
