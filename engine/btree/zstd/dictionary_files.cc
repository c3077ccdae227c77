#include "engine/btree/zstd/dictionary_files.h"

#include <charconv>

#include "base/bytes.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/convertible.h"

namespace strata::engine::btree {
namespace {

constexpr uint64_t kDictionaryFileBytesMax = 1 << 20;

}  // namespace

DictionaryFiles::DictionaryFiles(Env* env, const std::string& database)
    : env_(env) {
  if (database.ends_with("member/snap/db"))
    directory_ = JoinPath(DirName(DirName(database)), "index");
}

std::string DictionaryFiles::PathOf(DictionaryId id) const {
  return JoinPath(directory_,
                  ToHex(DictionaryKey(id)).append(kDictionarySuffix));
}

StatusOr<std::map<std::string, DictionaryId>> DictionaryFiles::List() const {
  std::map<std::string, DictionaryId> files;
  if (directory_.empty() || !env_->Exists(directory_)) return files;
  ASSIGN_OR_RETURN(const auto names, env_->List(directory_));
  for (const std::string& name : names) {
    if (!name.ends_with(kDictionarySuffix)) continue;
    uint64_t id = 0;
    std::from_chars(name.data(), name.data() + name.size(), id, 16);
    files[JoinPath(directory_, name)] = DictionaryId{id};
  }
  return files;
}

DictionaryFiles::Dictionaries DictionaryFiles::Read() const {
  Dictionaries intact;
  const auto files = List();
  if (!files.ok()) return intact;
  for (const auto& [path, id] : *files) {
    const auto value = ReadFile(env_, path, kDictionaryFileBytesMax);
    if (!value.ok() || path != PathOf(id)) continue;
    if (auto stored = StoredDictionary::Parse(DictionaryKey(id), *value))
      intact[stored->id] = std::move(stored->bytes);
  }
  return intact;
}

Status DictionaryFiles::RemoveAllBut(const Dictionaries& wanted) const {
  ASSIGN_OR_RETURN(auto stale, List());
  if (stale.empty()) return Status::Ok();
  for (const auto& [id, bytes] : Read()) {
    if (wanted.contains(id) && wanted.at(id) == bytes) stale.erase(PathOf(id));
  }
  for (const auto& [path, id] : stale) RETURN_IF_ERROR(env_->Remove(path));
  return stale.empty() ? Status::Ok() : env_->SyncDir(directory_);
}

Status DictionaryFiles::AddMissing(const Dictionaries& wanted) const {
  for (const auto& [id, bytes] : wanted) {
    if (directory_.empty() || env_->Exists(PathOf(id))) continue;
    RETURN_IF_ERROR(env_->MakeDirs(directory_));
    ASSIGN_OR_RETURN(const auto file,
                     env_->Open(PathOf(id), OpenMode::kCreateNew));
    RETURN_IF_ERROR(file->WriteAt(0, DictionaryValue(bytes)));
    RETURN_IF_ERROR(file->Sync());
    RETURN_IF_ERROR(env_->SyncDir(directory_));
  }
  return Status::Ok();
}

}  // namespace strata::engine::btree
