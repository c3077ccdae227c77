#include "extras/console/decoder.h"

#include <algorithm>

#include "base/json/json.h"
#include "extras/readable/memory.h"
#include "extras/readable/object.h"
#include "extras/readable/patch.h"

namespace strata::console {
namespace {

// A patch is truncated to this many lines, because more would stall the
// browser.
constexpr int kPatchLines = 2000;
// A request may use this much memory without reserving it from the budget,
// which is safe because the console serves one request at a time. Small values
// are then shown even while the budget is exhausted.
constexpr uint64_t kUnchargedBytes = 1 << 20;
// A result needs this many times its size in memory: it exists as a string, and
// again with escapes in a response buffer that grows.
constexpr uint64_t kResultCopies = 4;

// Truncates `patch` to kPatchLines, and returns the number of lines removed.
int64_t CutPatch(std::string* patch) {
  size_t end = 0;
  for (int i = 0; i < kPatchLines && end < patch->size(); ++i)
    end = patch->find('\n', end) + 1;
  const int64_t removed =
      std::ranges::count(std::string_view(*patch).substr(end), '\n');
  patch->resize(end);
  patch->shrink_to_fit();
  return removed;
}

}  // namespace

bool Decoder::Reserve(uint64_t bytes) {
  bytes += kept_bytes_;
  return bytes <= kUnchargedBytes || budget_.account() == nullptr ||
         budget_.Reserve(bytes).ok();
}

StatusOr<nlohmann::json> Decoder::ParseRequest(const std::string& body) {
  if (!Reserve(readable::MemoryToParseJson(body)))
    return node::OutOfMemoryError();
  // This avoids our order-preserving Json type, whose parser copies nested
  // values recursively, and searches all earlier fields for each new one.
  auto json = JsonFromText(body);
  if (!json.is_object())
    return InvalidArgumentError("the request is not a JSON object");
  return StatusOr<nlohmann::json>(std::move(json));
}

Json Decoder::DescribeValue(const std::string& value, readable::Reveal reveal) {
  using Form = readable::Rendered::Form;
  if (!Reserve(readable::MemoryToRender(value))) {
    if (reveal.secrets || !value.contains("Secret")) return Json::object();
    return {{"form", "kubernetes"},
            {"text",
             "This value may be a Secret, and decoding it needs more memory "
             "than --grpc-memory-bytes leaves.\n"}};
  }
  const auto [form, text] = readable::Render(value, reveal);
  if (form == Form::kText || form == Form::kBinary) return Json::object();
  Json json = {{"form", form == Form::kJson ? "json" : "kubernetes"},
               {"text", readable::VisibleText(text)}};
  if (const auto object = readable::DecodeObject(value)) {
    const auto add = [&json](const readable::Tree& parent, const char* name) {
      json["object"][name] =
          readable::VisibleText(readable::TextOf(parent, name));
    };
    for (const char* name : {"apiVersion", "kind"}) add(*object, name);
    for (const char* name : {"name", "namespace", "uid", "creationTimestamp"})
      add(object->at("metadata"), name);
  }
  return json;
}

Json Decoder::DescribePatch(readable::OptionalValue before,
                            readable::OptionalValue after,
                            readable::Reveal reveal) {
  std::string patch;
  if (before != after && !Reserve(readable::MemoryToPatch(
                             before.value_or(""), after.value_or("")))) {
    patch =
        "This diff needs more memory than --grpc-memory-bytes leaves; "
        "stratactl history -p shows it\n";
  } else if (before || after) {
    patch = readable::Patch(before, after, reveal);
  }
  const int64_t more_lines = CutPatch(&patch);
  kept_bytes_ += kResultCopies * patch.size();
  return {{"patch", std::move(patch)}, {"more_lines", more_lines}};
}

std::optional<readable::ObjectChange> Decoder::Compare(
    readable::OptionalValue before, readable::OptionalValue after) {
  if (!Reserve(
          readable::MemoryToCompare(before.value_or(""), after.value_or(""))))
    return std::nullopt;
  return readable::CompareObjects(before, after);
}

std::optional<bool> Decoder::IsTerminating(std::string_view value) {
  if (!Reserve(readable::MemoryToCompare(value, ""))) return std::nullopt;
  const auto object = readable::DecodeObject(value);
  return object && readable::IsTerminating(*object);
}

}  // namespace strata::console
