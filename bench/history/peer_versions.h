#pragma once

#include <array>
#include <functional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "bench/history/versioned_store.h"

namespace strata::bench {

// The calls that an application builds on a table of versions.
class PeerVersions : public VersionedStore {
 public:
  Status Commit(const KeyVersion& change) final { return Write({&change, 1}); }
  StatusOr<int64_t> Undo(std::string_view folder, int64_t to,
                         KeyVersion stamp) final;
  Status GetAtTime(std::string_view key, int64_t micros,
                   const RowSink& sink) final;
  Status Diff(int64_t from, int64_t to, const RowSink& sink) final;

 private:
  // Atomic. Each change has its own revision.
  virtual Status Write(std::span<const KeyVersion> changes) = 0;
  virtual StatusOr<int64_t> RevisionAt(int64_t micros) = 0;
  // After `from`, and up to `to`.
  virtual StatusOr<std::set<std::string>> ChangedKeys(int64_t from,
                                                      int64_t to) = 0;
};

// For an ordered key-value store. One table maps a key and a revision to TIME
// AUTHOR VALUE. Another has the indexes, whose numbers sort the newest first:
//
//   FOLDER REVISION -> KEY      "r" REVISION -> KEY
//   AUTHOR REVISION -> KEY      "t" TIME     -> REVISION
class IndexedVersions : public PeerVersions {
 public:
  Status Get(std::string_view key, int64_t at, const RowSink& sink) final;
  Status Changes(const ChangeQuery& query, const RowSink& sink) final;

 protected:
  static constexpr size_t kNumberBytes = 8;
  using IndexRows = std::array<std::pair<std::string, std::string>, 4>;
  // Returns whether to continue. It may call Find.
  using IndexVisit =
      std::function<bool(std::string_view row, std::string_view value)>;

  static std::string Numbered(std::string_view prefix, int64_t number);
  static IndexRows IndexRowsOf(const KeyVersion& change);
  static std::string Encode(const KeyVersion& change);
  static std::string_view AuthorIn(std::string_view encoded) {
    return encoded.substr(kNumberBytes, kAuthorNameBytes);
  }
  static std::string_view ValueIn(std::string_view encoded) {
    return encoded.substr(kNumberBytes + kAuthorNameBytes);
  }

 private:
  // The key's last encoded change up to `at`, or empty. Valid until the next
  // call.
  virtual StatusOr<std::string_view> Find(std::string_view key, int64_t at) = 0;
  virtual Status ChangesOfKey(const ChangeQuery& query,
                              const RowSink& sink) = 0;
  virtual Status WalkIndex(std::string_view from, const IndexVisit& visit) = 0;

  StatusOr<int64_t> RevisionAt(int64_t micros) final;
  StatusOr<std::set<std::string>> ChangedKeys(int64_t from, int64_t to) final;
};

}  // namespace strata::bench
