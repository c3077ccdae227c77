// Fuzzes the decoders of an archive's names, key files and objects, with
// mutated valid inputs that have correct checksums. They must never crash.

#include <string>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "extras/archive/format/envelope.h"
#include "extras/archive/format/records.h"
#include "extras/archive/format/segment.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::archive {
namespace {

constexpr TimelineId kId(0xa1);

std::string Damaged(fuzz::Input* input, std::string bytes) {
  const std::string damage = input->Bytes(12);
  if (input->Byte() % 8 == 0) bytes.resize(input->Below(bytes.size() + 1));
  fuzz::Input changes(reinterpret_cast<const uint8_t*>(damage.data()),
                      damage.size());
  fuzz::Damage(&changes, bytes.size() + 1, &bytes);
  return bytes;
}

template <typename Name>
void TryName(fuzz::Input* input, const Name& valid) {
  const std::string text = Damaged(input, valid.ToString());
  if (const auto name = Name::Parse(text)) CHECK_EQ(name->ToString(), text);
  BaseName::ParsePart(text);
}

template <typename Record>
void TryRecord(fuzz::Input* input, const Record& valid) {
  Record read, again;
  if (!DecodeRecord(Damaged(input, EncodeRecord(valid)), &read).ok()) return;
  CHECK_OK(DecodeRecord(EncodeRecord(read), &again));
  CHECK_EQ(EncodeRecord(again), EncodeRecord(read));
}

void TryEnvelope(fuzz::Input* input, const Keys& keys) {
  const std::string content(100, 'c');
  std::string object =
      Damaged(input, Seal("name", content, keys.writing(), Nonce()));
  if (object.size() >= 4) {
    const size_t end = object.size() - 4;
    StoreLittle32(&object[end], crc32c::Value({object.data(), end}));
  }
  const StatusOr<std::string> read = Unseal("name", object, keys);
  if (read.ok() && keys.writing() != nullptr) CHECK_EQ(*read, content);
}

void TryAll(fuzz::Input* input) {
  SegmentBuilder builder(5);
  for (int64_t i = 1; i <= 4; ++i) {
    builder.Add(LogIndex(static_cast<uint64_t>(i)), Term(1), {}, "data",
                Revision(i), i * 1000);
  }
  builder.AddHash({Revision(2), Revision(1), 77});
  const SegmentName name = builder.Name(kId);
  const auto segment = DecodeSegment(name, Damaged(input, builder.Encode()));
  if (segment.ok()) CHECK(segment->entries.back().position() == name.last);

  const std::string key_file = "# a key\nold: " + std::string(64, 'a') + "\n";
  TryEnvelope(input, Keys());
  TryEnvelope(input, Keys::Parse(key_file, "keys").value());
  const auto keys = Keys::Parse(Damaged(input, key_file), "keys");
  if (keys.ok()) CHECK_EQ(keys->all().front().secret.size(), kKeyBytes);

  const BaseName base{kId, name.last, 9};
  TryName(input, name);
  TryName(input, base);
  TryName(input, GapName{kId, LogIndex(3), LogIndex(9)});
  TryName(input, ExpiryName{kId, LogIndex(3)});
  TryRecord(input, Timeline{.id = kId, .parent = {kId, name.last}});
  TryRecord(input, Manifest{.sha256 = "sum", .previous = base});
  TryRecord(input, Head{name, base});
  TryRecord(input, Verified{.position = name.last});
}

}  // namespace
}  // namespace strata::archive

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  strata::fuzz::Input input(data, size);
  strata::archive::TryAll(&input);
  return 0;
}
