// Fuzzes the keys and values of the key table. Whatever decodes must encode to
// the same bytes again, or at least to the same meaning.

#include <string>

#include "base/check.h"
#include "engine/key_value.h"
#include "tests/correctness/fuzz/input.h"

namespace strata {
namespace {

void TestKey(std::string_view bytes) {
  engine::ChangeId id;
  bool tombstone = false;
  if (!engine::ParseRevisionKey(bytes, &id, &tombstone)) return;
  CHECK(engine::RevisionKey(id, tombstone).view() == bytes);
}

// All decoders of the same bytes must agree.
void TestValue(std::string_view bytes) {
  const auto kv = engine::DecodeKeyValue(bytes);
  std::string_view key;
  std::string_view before;
  std::string_view after;
  const bool has_key = engine::DecodeKey(bytes, &key);
  const bool splits = engine::SplitAtValue(bytes, &before, &after);
  if (!kv.ok()) {
    CHECK(kv.status().code() == Code::kDataLoss) << kv.status();
    return;
  }
  const std::string again = engine::EncodeKeyValue(*kv);
  CHECK(again.size() == engine::KeyValueSize(*kv));
  const auto twice = engine::DecodeKeyValue(again);
  CHECK_OK(twice);
  CHECK(engine::EncodeKeyValue(*twice) == again);
  if (again != bytes) return;  // not the canonical encoding
  CHECK(!has_key || key == kv->key);
  if (!splits) return;
  KeyValue empty = *kv;
  empty.value = {};
  CHECK(std::string(before) + std::string(after) ==
        engine::EncodeKeyValue(empty));
}

void TestBuilt(fuzz::Input* input) {
  const std::string key = input->Bytes(40);
  const std::string value = input->Bytes(300);
  KeyValue kv;
  kv.key = key;
  kv.value = value;
  kv.create_revision = Revision(static_cast<int64_t>(input->Below(1 << 20)));
  kv.mod_revision = Revision(static_cast<int64_t>(input->Below(UINT64_MAX)));
  kv.version = static_cast<int64_t>(input->Below(300));
  kv.lease = LeaseId(static_cast<int64_t>(input->Below(UINT64_MAX)));
  const std::string bytes = engine::EncodeKeyValue(kv);
  const auto decoded = engine::DecodeKeyValue(bytes);
  CHECK_OK(decoded);
  CHECK(decoded->key == key && decoded->value == value);
  CHECK(engine::EncodeKeyValue(*decoded) == bytes);
  TestValue(bytes);
}

}  // namespace
}  // namespace strata

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::fuzz::Input input(data, size);
  const uint8_t kind = input.Byte();
  if (kind % 3 == 0) {
    strata::TestBuilt(&input);
    return 0;
  }
  const std::string_view bytes = input.TakeRest();
  strata::TestKey(bytes);
  strata::TestKey(bytes.substr(0, 17));
  strata::TestValue(bytes);
  return 0;
}
