#include "library/db/txn/local_access.h"

#include "base/strings.h"
#include "engine/stamp.h"
#include "library/db/author.h"
#include "library/db/txn/outside_writes.h"

namespace strata::api {

KeyRange LocalAccess::StoredKeys::operator()(const KeyRange& range) {
  const std::string_view key = (*this)(range.key);
  if (prefix_.empty() || !range.open_ended()) return {key, (*this)(range.end)};
  return {key, kept_.emplace_front(PrefixEnd(prefix_))};
}

StatusOr<std::optional<Record>> LocalAccess::ReadAt(std::string_view key,
                                                    Revision* at) const {
  StatusOr<std::optional<Record>> found =
      store_->ReadAt(StoredKeys(*this)(key), at);
  if (!inner_.prefix.empty() && found.ok() && found->has_value()) {
    KeyValue kv = ***found;
    kv.key = key;
    *found = Record::Copy(kv);
  }
  return found;
}

Status LocalAccess::AdmitWrite() const {
  if (current_attempt != 0) RETURN_IF_ERROR(RefuseOutsideWrite(inner_.db));
  return inner_.author == nullptr ? Status::Ok()
                                  : engine::CheckAuthor(*inner_.author);
}

StatusOr<std::optional<int64_t>> LocalAccess::TryAdd(
    std::string_view key, int64_t delta, std::optional<Duration> ttl) const {
  RETURN_IF_ERROR(AdmitWrite());
  const AuthorScope author(inner_.author);
  return store_->TryAdd({StoredKeys(*this)(key), key, delta, ttl});
}

StatusOr<bool> LocalAccess::TryLoad(LocalStore::Piece piece) const {
  RETURN_IF_ERROR(AdmitWrite());
  const AuthorScope author(inner_.author);
  piece.puts.prefix = inner_.prefix;
  return store_->TryLoad(piece);
}

StatusOr<std::optional<WriteResult>> LocalAccess::TryCommit(
    const LocalStore::Commit& commit) const {
  if (!commit.ops.empty()) RETURN_IF_ERROR(AdmitWrite());
  const AuthorScope author(inner_.author);
  return store_->TryCommit(commit);
}

}  // namespace strata::api
