#include "tests/server/erase/search.h"

#include <leveldb/env.h>
#include <leveldb/iterator.h>
#include <leveldb/options.h>
#include <leveldb/table.h>

#include <memory>
#include <string_view>

#include "base/check.h"
#include "engine/btree/page/meta.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/group.h"

namespace strata::erase_testing {
namespace {

class StringFile final : public leveldb::RandomAccessFile {
 public:
  explicit StringFile(const std::string* bytes) : bytes_(bytes) {}
  leveldb::Status Read(uint64_t offset, size_t size, leveldb::Slice* result,
                       char* scratch) const override {
    *result = {scratch, bytes_->copy(scratch, size, offset)};
    return leveldb::Status::OK();
  }

 private:
  const std::string* const bytes_;
};

// Includes the rows that newer ones hide.
std::string TableRows(const std::string& bytes) {
  StringFile file(&bytes);
  leveldb::Table* opened = nullptr;
  if (!leveldb::Table::Open({}, &file, bytes.size(), &opened).ok()) return "";
  const std::unique_ptr<leveldb::Table> table(opened);
  const std::unique_ptr<leveldb::Iterator> row(table->NewIterator({}));
  std::string rows;
  for (row->SeekToFirst(); row->Valid(); row->Next()) {
    rows += row->key().ToString() + row->value().ToString();
  }
  return rows;
}

}  // namespace

std::set<std::string> Search::Find(const std::string& path,
                                   const std::string& text) {
  in_dictionary_ = false;
  std::set<std::string> found;
  Walk(path, text, &found);
  return found;
}

void Search::Walk(const std::string& path, const std::string& text,
                  std::set<std::string>* found) {
  if (const auto names = env_->List(path); names.ok()) {
    for (const std::string& name : *names)
      Walk(JoinPath(path, name), text, found);
    return;
  }
  const StatusOr<std::string> bytes = ReadFile(env_, path, 256 << 20);
  if (bytes.status().code() == Code::kNotFound) return;
  CHECK_OK(bytes);
  if (path.ends_with("/db")) ReadDictionaries(path, text);
  const std::string unpacked =
      path.ends_with(".ldb") ? TableRows(*bytes) : CompressedRows(*bytes);
  if (bytes->find(text) != std::string::npos ||
      unpacked.find(text) != std::string::npos) {
    found->insert(path);
  }
}

// The writer may be committing, so an attempt may fail.
void Search::ReadDictionaries(const std::string& path,
                              const std::string& text) {
  const auto file = env_->Open(path, OpenMode::kReadOnly).value();
  for (int attempts = 1;; ++attempts) {
    CHECK_LT(attempts, 100);
    const auto found = engine::btree::ReadMetas(*file, file->Size().value(),
                                                /*accept_one=*/false);
    const StatusOr<std::string> bytes = ReadFile(env_, path, 256 << 20);
    if (!found.ok() || !bytes.ok()) continue;
    const engine::btree::Meta& meta = found->meta;
    if (bytes->size() < meta.high_water * meta.page_size) continue;
    const engine::btree::PageSource source(
        bytes->data(), meta.page_size, engine::btree::PageId(meta.high_water),
        &path);
    const auto catalog = engine::btree::CompressionCatalog::Read(source, meta);
    if (!catalog.ok()) continue;
    for (const auto& entry : catalog->decompressor->dictionaries()) {
      dictionaries_[entry.first] = entry.second;
    }
    in_dictionary_ |=
        catalog->newest_dictionary.find(text) != std::string::npos;
    return;
  }
}

// Decompresses the groups in anything that looks like a leaf, free or not.
std::string Search::CompressedRows(const std::string& bytes) const {
  namespace btree = engine::btree;
  const btree::RowDecompressor decompressor(dictionaries_);
  std::string found;
  std::string buffer;
  for (size_t at = 0; at < bytes.size(); at += btree::kMinPageSize) {
    btree::Page page;
    btree::Item item;
    const char* reason = nullptr;
    const std::string_view rest = std::string_view(bytes).substr(at);
    if (!btree::Page::Parse(rest, &page, &reason) || !page.is_leaf()) continue;
    for (int i = 0; i < page.count() && page.Get(i, &item); ++i) {
      if (!btree::IsGroup(item.value)) continue;
      for (btree::ElementRows rows(item.key, item.value); rows.Valid();
           rows.Next()) {
        const auto plain = decompressor.Decompress(rows.row(), &buffer);
        if (plain.ok()) found += *plain;
      }
    }
  }
  return found;
}

}  // namespace strata::erase_testing
