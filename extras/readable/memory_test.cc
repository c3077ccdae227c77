// Compares the bounds of memory.h with what the library really allocates.
#include "extras/readable/memory.h"

#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <cstdlib>
#include <functional>
#include <map>
#include <new>
#include <string>

#include "base/wire.h"
#include "extras/readable/object.h"
#include "extras/readable/object_change.h"
#include "extras/readable/patch.h"

namespace {

size_t allocated_bytes = 0;
size_t peak_bytes = 0;

}  // namespace

[[gnu::noinline]] void* operator new(size_t size) {
  void* memory = std::malloc(size);
  if (memory == nullptr) std::abort();
  allocated_bytes += malloc_usable_size(memory) + sizeof(size_t);
  peak_bytes = std::max(peak_bytes, allocated_bytes);
  return memory;
}
[[gnu::noinline]] void operator delete(void* memory) noexcept {
  if (memory != nullptr)
    allocated_bytes -= malloc_usable_size(memory) + sizeof(size_t);
  std::free(memory);
}
void operator delete(void* memory, size_t) noexcept { operator delete(memory); }

namespace strata::readable {
namespace {

using std::string_literals::operator""s;

// Just above a power of two, where vectors waste the most.
constexpr size_t kElements = (1 << 14) + 2;

size_t PeakOf(const std::function<void()>& work) {
  const size_t before = peak_bytes = allocated_bytes;
  work();
  return peak_bytes - before;
}

// Each "#" in `part` becomes a number, which also differs between versions.
std::string Repeat(const std::string& part, size_t version,
                   size_t times = kElements) {
  std::string text;
  for (size_t i = 0; i < times; ++i) {
    for (const char c : part)
      text += c == '#' ? std::to_string(2 * i + version) : std::string(1, c);
  }
  return text;
}

std::string Field(uint32_t number, const std::string& bytes) {
  std::string field;
  wire::AppendBytes(&field, number, bytes);
  return field;
}

std::string Envelope(const std::string& kind, const std::string& object,
                     size_t version) {
  return "k8s\0"s + Field(1, Field(1, "v1") + Field(2, kind)) +
         Field(2, Field(1, Field(1, std::to_string(version))) + object);
}

std::string JsonObject(const std::string& metadata, const std::string& spec,
                       size_t version) {
  return R"({"apiVersion":"v1","kind":"Thing","metadata":{)" + metadata +
         R"("name":")" + std::to_string(version) + R"("},"spec":)" + spec + "}";
}

std::string CborObject(const std::string& item, size_t version) {
  static_assert(kElements == 0x4002);
  return "\xd9\xd9\xf7\xa4\x4a"
         "apiVersion\x42v1\x44kind\x41" +
         std::to_string(version) + "\x48metadata\xa0\x44spec\x99\x40\x02" +
         Repeat(item, version);
}

// Two versions of each kind of value that takes much memory for its size.
std::map<std::string, std::string> CostlyValues(size_t v) {
  const std::string tag = std::to_string(v);
  const std::string deep = Repeat("[", v, 7) + tag + Repeat("]", v, 7) + ",";
  const std::string labels = R"("managedFields":[{"manager":"kubelet",)"
                             R"("fieldsV1":{"f:metadata":{"f:labels":{)" +
                             Repeat(R"("f:#":0,)", v) + R"("":0}}}}],)";
  std::string nested = Repeat(Field(9, ""), v);
  for (int i = 0; i < 6; ++i) nested = Field(99, nested);
  return {
      {"one line", Repeat("xxxxxxxx", v) + tag},
      {"escapes", Repeat("\x01\xc2\x80", v) + tag},
      {"empty lines", tag + Repeat("\n", v) + tag},
      {"distinct lines", Repeat("#\n", v)},
      {"repeated lines", Repeat(v == 0 ? "a\nb\n" : "c\nc\n", v, 600)},
      {"numbers", "[" + Repeat("#,", v) + "0]"},
      {"members", "{" + Repeat(R"("#":0,)", v) + R"("":0})"},
      {"indented", "[" + Repeat(deep, v, 2000) + "0]"},
      {"nested", Repeat("[", v) + tag + Repeat("]", v)},
      {"object: maps", JsonObject("", "[" + Repeat("{},", v) + "0]", v)},
      {"object: strings",
       JsonObject("", "{" + Repeat(R"("#":"",)", v) + R"("":0})", v)},
      {"object: nested", JsonObject("", Repeat("[", v) + Repeat("]", v), v)},
      {"object: lines", JsonObject("", '"' + Repeat(R"(#\n)", v) + '"', v)},
      {"object: managed", JsonObject(labels, "0", v)},
      {"cbor: maps", CborObject("\xa0", v)},
      {"cbor: floats", CborObject("\xf9\x00\x01"s, v)},
      {"protobuf: nulls",
       Envelope("Pod", Field(3, Repeat(Field(2, ""), v)), v)},
      {"protobuf: unknown", Envelope("Thing", nested, v)},
      {"protobuf: bytes",
       Envelope("ConfigMap",
                Field(2, Field(1, "a") + Field(2, Repeat("\xff\"", v) + tag)),
                v)},
      {"protobuf: JSON",
       Envelope("Pod",
                Field(1, Field(17, Field(7, Field(1, "[" + Repeat("{},", v) +
                                                         tag + "]")))),
                v)}};
}

TEST(MemoryTest, TheBoundsCoverTheCostliestValues) {
  DecodeObject(Envelope("Pod", "", 0));  // loads the schema
  const auto later = CostlyValues(1);
  for (const auto& each : CostlyValues(0)) {
    SCOPED_TRACE(each.first);
    const std::string& before = each.second;
    const std::string& after = later.at(each.first);
    const Reveal all = {.managed_fields = true, .secrets = true};
    const size_t render = PeakOf([&] {
      const Tree visible = VisibleText(Render(before, all).text);
      EXPECT_FALSE(visible.dump().empty());
    });
    const size_t patch = PeakOf([&] { Patch(before, after, all); });
    const size_t compare = PeakOf([&] { CompareObjects(before, after); });
    const size_t parse =
        PeakOf([&] { const Tree tree = Tree::parse(before, nullptr, false); });
    constexpr size_t kFixedBytes = 4 << 10;
    EXPECT_LE(render, MemoryToRender(before) + kFixedBytes);
    EXPECT_LE(patch, MemoryToPatch(before, after) + kFixedBytes);
    EXPECT_LE(compare, MemoryToCompare(before, after) + kFixedBytes);
    EXPECT_LE(parse, MemoryToParseJson(before) + kFixedBytes);
  }
}

TEST(MemoryTest, LongStringsAndBinaryValuesAreCheap) {
  const std::string text(1 << 20, 'x');
  EXPECT_LT(MemoryToRender(R"({"a":")" + text + R"("})"), 7 * text.size());
  EXPECT_LT(MemoryToPatch(text + '\0', "\xff" + text), 1024U);
  EXPECT_EQ(MemoryToCompare(text, "[" + Repeat("0,", 0) + "0]"), 0U);
}

}  // namespace
}  // namespace strata::readable
