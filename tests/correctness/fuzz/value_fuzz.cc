// Fuzzes the decoders of Kubernetes' objects, and the diff. Any value becomes
// text of a bounded size that cannot control a terminal.

#include <string>
#include <vector>

#include "base/check.h"
#include "base/wire.h"
#include "extras/readable/intent.h"
#include "extras/readable/manifest.h"
#include "extras/readable/object.h"
#include "extras/readable/object_change.h"
#include "extras/readable/patch.h"
#include "tests/correctness/fuzz/input.h"

namespace strata::fuzz {
namespace {

// The numbers and contents of a message's fields.
std::string Message(
    const std::vector<std::pair<uint32_t, std::string>>& fields) {
  std::string bytes;
  for (const auto& [number, content] : fields)
    wire::AppendBytes(&bytes, number, content);
  return bytes;
}

std::string Object(const std::string& kind, const std::string& second_field) {
  const std::string time = "\x08\x7f\x10\x01";
  const std::string manager = Message(
      {{1, "kubectl"}, {4, time}, {7, Message({{1, R"({"f:a":{}})"}})}});
  const std::string metadata = Message({{1, "web"},
                                        {8, time},
                                        {12, Message({{1, "a"}, {2, " b\nc"}})},
                                        {17, manager}});
  return std::string("k8s\0", 4)
      .append(Message({{1, Message({{1, "v1"}, {2, kind}})},
                       {2, Message({{1, metadata}, {2, second_field}})}}));
}

}  // namespace

std::vector<std::string> Samples() {
  const std::string limit = Message({{1, "cpu"}, {2, Message({{1, "1"}})}});
  const std::string handler = Message({{3, Message({{1, "\x10\x50"}})}});
  const std::string container = Message(
      {{3, "-c"}, {8, Message({{1, limit}})}, {10, Message({{1, handler}})}});
  const std::string json =
      R"({"apiVersion":"v1","kind":"Lease","spec":[1.5,"0x1",{}],)"
      R"("metadata":{"managedFields":[{"manager":"m","fieldsV1":{}}]}})";
  const std::string cbor =
      "\xd9\xd9\xf7\xa3JapiVersionBv1DkindJDeploymentHmetadata\xa1"
      "Kannotations\x83\x21\xf9\x3e\x01\xf5";
  return {Object("Pod", Message({{2, container}})),
          Object("Secret", limit),
          Object("Future", container),
          json,
          cbor,
          "k8s:enc:aescbc:v1:key:\xff"};
}

}  // namespace strata::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace readable = strata::readable;
  static const std::vector<std::string> kSamples = strata::fuzz::Samples();
  const std::string_view value = strata::fuzz::BytesOf(data, size);
  const std::string& other = kSamples[size % kSamples.size()];
  for (const std::string& patch :
       {readable::Patch(other, value),
        readable::Patch(value, other, {.managed_fields = true})}) {
    CHECK(patch.ends_with('\n') && readable::VisibleText(patch) == patch)
        << patch;
    CHECK(patch.size() < 128 * size + (128 << 10));
  }
  readable::CompareObjects(other, value);
  CHECK(readable::CompareObjects(value, value).manager.empty());
  readable::ManifestOf(value).status().IgnoreError();
  const readable::Tree a = readable::DecodeStored(value),
                       b = readable::DecodeStored(other);
  if (a.is_null() || b.is_null()) return 0;
  readable::EncodeObject(readable::RestoreIntent(a, b),
                         {{other, &b}, {value, &a}});
  readable::EncodeObject(readable::RestoreIntent(b, a),
                         {{value, &a}, {other, &b}});
  readable::TakeBackIntent(a, b, a);
  return 0;
}
