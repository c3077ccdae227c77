#include "engine/index/run_block.h"

#include "base/wire.h"
#include "engine/index/key_slots.h"

namespace strata::engine {
namespace {

// A get verifies a whole block, and decodes half of it. This excludes the first
// key, so that long keys share too.
constexpr size_t kBlockBytes = 160;
// Five bytes and nine varints at most, and what most records need.
constexpr size_t kMaxFieldBytes = 5 + 9 * 10;
constexpr size_t kUsualFieldBytes = 12;
// Rebuilding a key for fewer bytes takes more time than it saves.
constexpr size_t kMinSharedBytes = 8;
// A longer value ends its block.
constexpr size_t kMaxSizedValueBytes = 48;

}  // namespace

bool BlockBuilder::Accepts(const KeyRecord& record) const {
  if (empty()) return true;
  if (ended_) return false;
  const size_t own = record.key.size() - CommonOfKeys(last_key_, record.key);
  return size_ - first_key_bytes_ + kUsualFieldBytes + own +
             record.value.size() <=
         kBlockBytes;
}

void BlockBuilder::Add(const KeyRecord& record) {
  const size_t most =
      size_ + kMaxFieldBytes + record.key.size() + record.value.size();
  if (most > buffer_.size()) buffer_.resize(2 * most);
  char* const start = &buffer_[size_];
  const KeyState& state = record.newest;
  auto flags = static_cast<uint8_t>(record.detail);
  StoreLittle32(start + 1, state.checksum);
  char* to =
      wire::StoreVarint(start + 1 + sizeof(uint32_t), state.id.main.value());
  to = wire::StoreVarint(to, state.id.sub);
  if (state.version != 1 || state.create_revision != state.id.main) {
    flags |= run_format::kHasVersion;
    to = wire::StoreVarint(wire::StoreVarint(to, state.create_revision.value()),
                           state.version);
  }
  if (record.lease != LeaseId()) {
    flags |= run_format::kHasLease;
    to = wire::StoreVarint(to, record.lease.value());
  }
  if (record.older > 0) {
    flags |= run_format::kHasOlder;
    to = wire::StoreVarint(to, record.older);
  }
  std::string_view own = record.key;
  if (empty()) {
    first_key_bytes_ = own.size();
  } else if (const size_t shared = CommonOfKeys(last_key_, own);
             shared >= kMinSharedBytes) {
    flags |= run_format::kSharesKey;
    to = wire::StoreVarint(to, shared);
    own.remove_prefix(shared);
  }
  to = wire::StoreVarint(to, own.size());
  to += own.copy(to, own.size());
  ended_ = record.value.size() > kMaxSizedValueBytes;
  if (record.value.empty()) {
    flags |= run_format::kNoValue;
  } else if (!ended_) {
    flags |= run_format::kHasValueSize;
    to = wire::StoreVarint(to, record.value.size());
  }
  to += record.value.copy(to, record.value.size());
  *start = static_cast<char>(flags);
  size_ = to - buffer_.data();
  if (!ended_) last_key_ = record.key;
}

}  // namespace strata::engine
