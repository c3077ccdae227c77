#pragma once

#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/testing/fake_env.h"
#include "engine/backends/btree_backend.h"
#include "engine/btree/inspect.h"
#include "engine/btree/page/checksum.h"
#include "strata/db.h"
#include "strata/repair.h"
#include "strata/restore.h"

// For tests that damage the store /old, and repair it into /new.
namespace strata {

inline constexpr char kOldFile[] = "/old/member/snap/db";

inline std::string Numbered(const std::string& prefix, int number) {
  return prefix + std::to_string(1000 + number);
}

class RepairLossesTest : public testing::Test {
 protected:
  std::unique_ptr<Db> Open(const std::string& path) {
    DbOptions options = {.env = &env_};
    options.btree.initial_mmap_bytes = 0;
    options.btree.page_size = page_bytes_;
    return Db::Open(path, options).value();
  }

  // Makes /old a copy of `db` that has an empty log and no index files.
  void CopyToOld(Db* db) {
    CHECK_OK(db->Snapshot("/backup"));
    CHECK_OK(RestoreBackup("/backup", "/old",
                           {.keep_revision = true, .env = &env_}));
    CHECK_OK(env_.RemoveAll("/old/member/index"));
  }

  std::string OldBytes() { return ReadFile(&env_, kOldFile, 1 << 30).value(); }

  void WipePage(size_t page) {
    const auto file = env_.Open(kOldFile, OpenMode::kReadWrite).value();
    CHECK_OK(file->WriteAt(page * page_bytes_, std::string(page_bytes_, '\0')));
  }

  void WipePagesWith(std::string_view text) {
    const std::string bytes = OldBytes();
    ASSERT_NE(bytes.find(text), std::string::npos);
    for (size_t at = 0; (at = bytes.find(text, at + 1)) != std::string::npos;)
      WipePage(at / page_bytes_);
  }

  void WipeTable(std::string_view name) {
    auto file = engine::btree::Inspection::Open(&env_, kOldFile).value();
    const auto map = engine::btree::MapPages(
        file->TreeOf(file->metas().Newest()),
        [](const Status&) { return true; }, nullptr);
    file = nullptr;
    for (size_t page = 0; page < map.pages.size(); ++page) {
      if (map.buckets[map.pages[page].bucket] == name) WipePage(page);
    }
  }

  // Appends a page of another file to the database file. No tree refers to the
  // page, so the repair sees it as a free page with old contents.
  void AppendAsFreePage(std::string page) {
    const uint64_t id = OldBytes().size() / page_bytes_;
    StoreLittle64(page.data(), id);  // a page begins with its own number
    std::fill(page.end() - engine::btree::kChecksumBytes, page.end(), '\0');
    engine::btree::Seal(page.data(), page.size());
    const auto file = env_.Open(kOldFile, OpenMode::kReadWrite).value();
    CHECK_OK(file->WriteAt(id * page_bytes_, page));
  }

  void WriteRows(const std::string& path, const engine::Batch& batch) {
    const auto backend = engine::OpenBtreeBackend(
        &env_, path, {.initial_mmap_bytes = 0}, Logger::Null());
    CHECK_OK(backend.value()->Write(batch));
  }

  // Damages the value of the first row of kept history from `start` on.
  void FlipBitOfKeptRow(std::string_view start,
                        const std::string& path = kOldFile) {
    const std::string bytes = ReadFile(&env_, path, 1 << 30).value();
    CHECK_OK(WriteFileAtomically(&env_, "/copy", bytes));
    const auto backend = engine::OpenBtreeBackend(
        &env_, "/copy", {.initial_mmap_bytes = 0}, Logger::Null());
    const auto view = backend.value()->NewView().value();
    const auto row = view->NewIterator(engine::Table::kKept);
    row->Seek(start);
    env_.FlipBit(path, bytes.find(row->value()), 0);
  }

  RepairReport Repair() {
    CHECK_OK(env_.RemoveAll("/new"));
    return RepairStore("/old", "/new", {.keep_revision = true, .env = &env_})
        .value();
  }

  FakeEnv env_;
  size_t page_bytes_ = 1024;
};

// Every change as a line of text, or the error that has ended the list.
inline std::vector<std::string> ChangesOf(Db* db,
                                          const ChangesOptions& options) {
  std::vector<std::string> lines;
  ChangeIterator changes = db->Changes(options);
  for (const WatchedChange& change : changes) {
    lines.push_back(
        std::to_string(change.kv->mod_revision.value()) + "." +
        std::to_string(change.sequence) + " " + std::string(change.kv->key) +
        (change.is_delete ? " deleted" : "=" + std::string(change.kv->value)) +
        " by " + change.by + " at " +
        std::to_string(change.time.value().time_since_epoch().count()));
  }
  if (!changes.status().ok()) lines.push_back(changes.status().message());
  return lines;
}

inline std::vector<std::string> ValuesOf(Db* db, std::string_view key) {
  std::vector<std::string> values;
  const auto history = db->History(key).value();
  values.reserve(history.size());
  for (const WatchedChange& change : history)
    values.emplace_back(change.is_delete ? "deleted" : change.kv->value);
  return values;
}

}  // namespace strata
