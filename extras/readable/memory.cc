#include "extras/readable/memory.h"

#include <algorithm>
#include <cstdint>

#include "base/utf8.h"
#include "base/wire.h"
#include "extras/readable/line_diff.h"
#include "extras/readable/object.h"
#include "extras/readable/tree.h"

// memory_test.cc compares these bounds with what the worst inputs allocate.
namespace strata::readable {
namespace {

// A member of an object, with a short name and a short string as its value.
constexpr size_t kBytesPerNode = 160;
// A line's place in the tables of DiffLines.
constexpr size_t kBytesPerLine = 128;
// A string that grows needs three times its length while it moves, and a text
// exists twice: as the input and as the output of a step.
constexpr size_t kTextCopies = 6;
// Protobuf stores a number where the text has a name.
constexpr size_t kBytesPerName = 48;
// The fields that a message shows as null if it lacks them.
constexpr size_t kNullsPerMessage = 4;

// Upper bounds on what a value decodes to.
struct Extent {
  size_t nodes = 0;
  size_t depth = 0;
  size_t lines = 1;
  size_t text_bytes = 0;

  size_t TreeBytes(std::string_view value) const {
    return nodes * kBytesPerNode + kTextCopies * value.size();
  }
};

// The text need not be valid, because a parser allocates until its first error.
void CountJson(std::string_view text, size_t depth, Extent* extent) {
  // The parser skips a byte order mark.
  const size_t first = text.find_first_not_of(" \t\r\n\xef\xbb\xbf");
  if (first == std::string_view::npos ||
      (text[first] != '{' && text[first] != '[')) {
    return;
  }
  bool in_string = false;
  for (size_t at = first; at < text.size(); ++at) {
    const char c = text[at];
    if (c == '"') {
      in_string = !in_string;
    } else if (in_string) {
      // YAML gives each line of a string a line of its own.
      if (c != '\\' || ++at == text.size()) continue;
      if (text[at] == 'n' || text.substr(at, 4) == "u000") ++extent->lines;
    } else if (c == ',' || c == '{' || c == '[') {
      ++extent->nodes;
      ++extent->lines;
      if (c != ',') extent->depth = std::max(extent->depth, ++depth);
    } else if ((c == '}' || c == ']') && depth > 0) {
      ++extent->lines;
      --depth;
    }
  }
}

// Without the schema, any bytes may be a message, or JSON that one embeds.
// NOLINTNEXTLINE(misc-no-recursion): at most kMaxTreeDepth deep
void CountProtobuf(std::string_view message, size_t level, Extent* extent) {
  size_t fields = 0;
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field); ++fields) {
    if (field.type != wire::Type::kBytes) continue;
    // A repeated field has a list around its messages.
    CountJson(field.bytes, 2 * level, extent);
    // The decoder stops soon after this depth.
    if (level <= 2 * kMaxTreeDepth)
      CountProtobuf(field.bytes, level + 1, extent);
  }
  if (reader.ok()) {
    fields += kNullsPerMessage;
    extent->depth = std::max(extent->depth, 2 * level);
  }
  extent->nodes += fields;
  extent->lines += fields;
  extent->text_bytes += fields * kBytesPerName;
}

// An item's head has the type in three bits, and a number in five, or in up to
// eight further bytes. Only a string has a content apart from other items.
void CountCbor(std::string_view bytes, Extent* extent) {
  constexpr size_t kLongestNumber = 24;  // as text
  while (!bytes.empty()) {
    const auto head = static_cast<uint8_t>(bytes.front());
    const int type = head >> 5, info = head & 31;
    const size_t extra = info < 24 ? 0 : size_t{1} << (info & 3);
    uint64_t number = info < 24 ? static_cast<uint64_t>(info) : 0;
    for (const char byte : bytes.substr(1, extra))
      number = number << 8 | static_cast<uint8_t>(byte);
    bytes.remove_prefix(std::min(1 + extra, bytes.size()));
    if (type == 2 || type == 3) {
      bytes.remove_prefix(std::min<uint64_t>(number, bytes.size()));
    } else if (type == 4 || type == 5) {
      ++extent->depth;
    } else {
      extent->text_bytes += kLongestNumber;
    }
    ++extent->nodes;
    ++extent->lines;
  }
}

// How much longer a byte can get by escapes, in the text and then in JSON.
size_t EscapeBytes(char c, bool is_object) {
  if (c == '"' || c == '\\' || c == '\'') return is_object ? 3 : 1;
  if (c == '\n') return 2;
  return c >= ' ' && c <= '~' ? 0 : 4;
}

Extent ExtentOf(std::string_view value) {
  Extent extent;
  const bool is_object = MayBeObject(value);
  if (!is_object &&
      (value.contains('\0') || !IsUtf8(value) || IsEncrypted(value))) {
    return extent;
  }
  if (IsProtobuf(value)) {
    CountProtobuf(value.substr(4), 0, &extent);
  } else if (IsCbor(value)) {
    CountCbor(value, &extent);
  } else {
    CountJson(value, 0, &extent);
  }
  extent.lines += static_cast<size_t>(std::ranges::count(value, '\n'));
  for (const char c : value) extent.text_bytes += 1 + EscapeBytes(c, is_object);
  // Each line also gets a newline, a sign, and a space or a dash.
  extent.text_bytes +=
      4 * extent.lines +
      std::min(2 * extent.depth * extent.lines, MaxIndentedBytes(value));
  return extent;
}

// Other JSON is only indented, without a tree.
size_t ObjectBytes(std::string_view value, const Extent& extent) {
  return MayBeObject(value) ? extent.TreeBytes(value) : 0;
}

}  // namespace

size_t MemoryToParseJson(std::string_view text) {
  Extent extent;
  CountJson(text, 0, &extent);
  return extent.TreeBytes(text);
}

size_t MemoryToRender(std::string_view value) {
  const Extent extent = ExtentOf(value);
  return ObjectBytes(value, extent) + kTextCopies * extent.text_bytes;
}

// The trees are gone before the lines are compared.
size_t MemoryToPatch(std::string_view before, std::string_view after) {
  const Extent old = ExtentOf(before), now = ExtentOf(after);
  const size_t lines = old.lines + now.lines;
  const size_t edits = std::min<size_t>(lines, kMaxSearchedEdits) + 1;
  return kTextCopies * (old.text_bytes + now.text_bytes) +
         std::max(ObjectBytes(before, old) + ObjectBytes(after, now),
                  lines * kBytesPerLine + edits * edits * sizeof(int64_t) / 2);
}

// HasSameIntent copies a tree, and lists the paths of its managed fields.
size_t MemoryToCompare(std::string_view before, std::string_view after) {
  if (!MayBeObject(before) && !MayBeObject(after)) return 0;
  return 3 * (ObjectBytes(before, ExtentOf(before)) +
              ObjectBytes(after, ExtentOf(after)));
}

}  // namespace strata::readable
