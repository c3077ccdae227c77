#include "engine/watch/event.h"

#include <utility>

#include "base/check.h"
#include "base/wire.h"
#include "engine/store/store.h"

namespace strata::engine {
namespace {

enum Field : uint32_t { kType = 1, kKv = 2 };
constexpr uint64_t kDelete = 1;

KeyValue Decoded(std::string_view bytes) {
  const auto kv = DecodeKeyValue(bytes);
  CHECK(kv.ok()) << "the store has checked it: " << kv.status();
  return *kv;
}

}  // namespace

WatchEvent::WatchEvent(const Change& change, bool live)
    : id_(change.id),
      tombstone_(change.tombstone),
      live_(live),
      micros_(change.stamp.micros) {
  std::string tombstone;
  std::string_view bytes = change.kv;
  if (tombstone_) {
    const KeyValue erased{.key = Decoded(change.kv).key,
                          .mod_revision = id_.main};
    tombstone = EncodeKeyValue(erased);
    bytes = tombstone;
    wire::AppendUint(&encoded_, kType, kDelete);
  }
  encoded_.reserve(encoded_.size() + bytes.size() + 6 +
                   change.stamp.user.size() + change.stamp.by.size());
  wire::AppendBytes(&encoded_, kKv, bytes);
  kv_at_ = static_cast<uint32_t>(encoded_.size() - bytes.size());
  user_at_ = static_cast<uint32_t>(encoded_.size());
  encoded_ += change.stamp.user;
  by_at_ = static_cast<uint32_t>(encoded_.size());
  encoded_ += change.stamp.by;
  // Strata and etcd both write the key as the first field.
  std::string_view key;
  CHECK(DecodeKey(this->kv(), &key)) << "a KeyValue without a key";
  key_at_ = static_cast<uint32_t>(key.data() - encoded_.data());
  key_size_ = static_cast<uint32_t>(key.size());
}

Status WatchEvent::ReadPrev(const Store& store) const {
  std::call_once(read_prev_, [&] { prev_status_ = FindPrev(store); });
  return prev_status_;
}

// A previous value that has been compacted is left out, as etcd does.
Status WatchEvent::FindPrev(const Store& store) const {
  const KeyValue now = Decoded(kv());
  if (!tombstone_ && now.create_revision == now.mod_revision)
    return Status::Ok();
  auto before = store.ReadBefore(key(), revision(), /*held=*/live_);
  if (IsDamage(before.status())) return before.status();
  if (before.ok() && before->has_value()) prev_ = std::move(**before);
  return Status::Ok();
}

}  // namespace strata::engine
