#include "extras/archive/writer/history.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <variant>

#include "base/base64.h"
#include "base/bytes.h"
#include "extras/archive/format/passwords.h"
#include "extras/archive/format/segment.h"
#include "extras/archive/writer/log_range.h"
#include "node/auth/password.h"
#include "node/cluster/lineage/history.h"
#include "node/state/command.h"

namespace strata::archive {
namespace {

constexpr uint64_t kWindowBytes = 32 << 20;

// An id consists of its member's id, that member's start time and a counter.
bool IsUnique(const LocalEntry& entry) {
  if (entry.type == raft::EntryType::kNormal && node::IsMark(entry.data)) {
    return true;
  }
  const raft::Entry logged = {.term = entry.term,
                              .index = entry.position.index,
                              .type = entry.type,
                              .data = std::string(entry.data)};
  node::Outline outline;
  if (!node::DecodeOutline(logged, &outline).ok()) return false;
  if (const auto* change = std::get_if<raft::ConfChange>(&outline.command)) {
    return change->id != 0;
  }
  const auto* request = outline.request();
  return request != nullptr &&
         (request->header().id() != 0 || request->v2().id() != 0);
}

// Returns whether `request` had a password. etcd 3.4 logs no hash beside it.
// Every member must archive the same bytes, so the salt comes from the entry.
template <typename Request>
bool ReplacePassword(const LocalEntry& entry, uint64_t request_id,
                     Request* request) {
  const std::string& password = request->password();
  if (password.empty()) return false;
  if (request->hashedpassword().empty()) {
    node::PasswordSalt salt;
    StoreBig64(salt.data(), request_id);
    StoreBig64(salt.data() + sizeof(uint64_t), entry.position.index.value());
    // As in AuthStore, a zero byte ends a password that is not too long.
    const size_t bytes = password.size() > node::kMaxPasswordBytes
                             ? password.size()
                             : password.find('\0');
    const StatusOr<std::string> hash = node::HashPassword(
        password.substr(0, bytes), node::kDefaultBcryptCost, salt);
    // The members rejected what cannot be hashed. A replay rejects "!".
    request->set_hashedpassword(hash.ok() ? EncodeBase64(*hash) : "!");
  }
  request->clear_password();
  return true;
}

// At level 3.4 a cluster logs new passwords in clear text, because etcd needs
// them. A replay needs only their hashes. The result may refer to `buffer`.
LocalEntry WithoutClearPassword(LocalEntry entry, std::string* buffer) {
  etcdserverpb::InternalRaftRequest request;
  if (!MayHavePassword(entry.type, entry.data) ||
      !request.ParseFromString(std::string(entry.data))) {
    return entry;
  }
  const uint64_t id = request.header().id();
  bool had_one = false;
  if (request.has_auth_user_add()) {
    had_one = ReplacePassword(entry, id, request.mutable_auth_user_add());
  } else if (request.has_auth_user_change_password()) {
    had_one =
        ReplacePassword(entry, id, request.mutable_auth_user_change_password());
  } else if (!request.authenticate().password().empty()) {
    had_one = true;
    request.mutable_authenticate()->clear_password();
  }
  if (!had_one) return entry;
  *buffer = request.SerializeAsString();
  entry.data = *buffer;
  return entry;
}

}  // namespace

bool History::LoadWindow(LogIndex from) {
  const Backlog::Point opened = backlog_->opened();
  if (log_forgotten_ || source_->SharesLog() || from > opened.position.index) {
    return false;
  }
  const auto has_from = [&] {
    return !window_.empty() && window_.back().index >= from;
  };
  if (window_from_ && *window_from_ <= from && has_from()) return true;
  // A proof continues backwards from here.
  window_from_ = from - std::min(from.value() - 1, kMaxProofEntries);
  window_.clear();
  auto read = ReadLogRange(env_, wal_dir_,
                           {.from = *window_from_,
                            .through = opened.position.index,
                            .through_term = opened.term,
                            .counted_from = from,
                            .max_bytes = kWindowBytes});
  if (read.ok()) {
    window_ = *std::move(read);
  } else {
    logger_->Warn("cannot read unarchived entries from the write-ahead log",
                  {{"error", read.status()}});
  }
  return has_from();
}

void History::Read(LogIndex from, const EntryVisitor& visit) {
  std::string buffer;
  ReadLogged(from, [&](const LocalEntry& entry) {
    return visit(WithoutClearPassword(entry, &buffer));
  });
}

void History::ReadLogged(LogIndex from, const EntryVisitor& visit) {
  if (!LoadWindow(from)) return backlog_->Read(from, visit);
  const Position opened = backlog_->opened().position;
  auto entry = std::ranges::lower_bound(window_, from, {}, &raft::Entry::index);
  for (; entry != window_.end(); ++entry) {
    const Position position = {
        .index = entry->index,
        .revision = entry->index == opened.index ? opened.revision : Revision(),
        .time = opened.time};
    if (!visit({position, entry->term, entry->type, entry->data})) return;
  }
}

std::optional<EntryDigest> History::Digest(LogIndex index) {
  std::optional<EntryDigest> digest;
  ReadLogged(index, [&](const LocalEntry& entry) {
    if (entry.position.index != index) return false;
    std::string buffer;
    const std::string_view archived = WithoutClearPassword(entry, &buffer).data;
    digest = {
        .checksums = {.archived = {index, entry.term, entry.type, archived},
                      .logged = {index, entry.term, entry.type, entry.data}},
        .revision = entry.position.revision,
        .unique = IsUnique(entry)};
    return false;
  });
  return digest;
}

Fingerprint History::FingerprintAt(LogIndex index) const {
  if (index == opened()) return backlog_->opened().fingerprint;
  if (const auto point = backlog_->PointAt(index)) return point->fingerprint;
  return {.epoch = source_->EpochAt(index)};
}

std::optional<LogIndex> History::NewestUnique() {
  const LogIndex top = last();
  for (LogIndex index = top;
       index > LogIndex() && top - index < kMaxProofEntries; --index) {
    const std::optional<EntryDigest> digest = Digest(index);
    if (!digest) break;
    if (digest->unique) return index;
  }
  return std::nullopt;
}

void History::ForgetLog() {
  log_forgotten_ = true;
  std::vector<raft::Entry>().swap(window_);
}

}  // namespace strata::archive
