#include "extras/readable/cbor.h"

#include <bit>
#include <cmath>
#include <cstdint>
#include <string>
#include <utility>

namespace strata::readable {
namespace {

enum CborMajor { kUnsigned, kNegative, kBytes, kText, kArray, kMap, kTag };

// A head is encoded like an unsigned number, apart from its first three bits.
void AppendCborHead(CborMajor major, size_t size, std::string* out) {
  const size_t first = out->size();
  Tree::to_cbor(size, *out);
  (*out)[first] = static_cast<char>((*out)[first] | major << 5);
}

double HalfFloat(uint64_t bits) {
  const int exponent = static_cast<int>(bits >> 10 & 31);
  const auto fraction = static_cast<double>(bits & 1023);
  const double size = exponent == 0
                          ? std::ldexp(fraction, -24)
                          : std::ldexp(fraction + 1024, exponent - 25);
  return bits >> 15 != 0 ? -size : size;
}

class CborDecoder {
 public:
  explicit CborDecoder(std::string_view bytes) : rest_(bytes) {}

  bool complete() const { return ok_ && rest_.empty(); }

  Tree Item(size_t depth) {
    const uint64_t head = Number(1);
    const uint64_t info = head & 31;
    if (info > 27 || depth > kMaxTreeDepth || ++nodes_ > kMaxTreeNodes)
      return Fail();
    const uint64_t argument = info < 24 ? info : Number(1 << (info - 24));
    switch (head >> 5) {
      case kUnsigned:
        return argument;
      case kNegative:
        return static_cast<int64_t>(~argument);
      case kBytes:
      case kText:
        return Take(argument);
      case kArray:
        return Array(argument, depth + 1);
      case kMap:
        return Map(argument, depth + 1);
      case kTag:
        return Item(depth + 1);
      default:
        return Simple(info, argument);
    }
  }

 private:
  enum Info { kFalse = 20, kTrue, kNull, kHalf = 25, kFloat, kDouble };

  Tree Fail() {
    ok_ = false;
    return nullptr;
  }

  std::string_view Take(uint64_t size) {
    if (size > rest_.size()) ok_ = false;
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

  uint64_t Number(int size) {
    uint64_t number = 0;
    for (const char byte : Take(size))
      number = number << 8 | static_cast<uint8_t>(byte);
    return number;
  }

  Tree Array(uint64_t size, size_t depth) {
    Tree array = Tree::array();
    for (; ok_ && size > 0; --size) array.push_back(Item(depth));
    return array;
  }

  Tree Map(uint64_t size, size_t depth) {
    Tree map = Tree::object();
    for (; ok_ && size > 0; --size) {
      const Tree name = Item(depth);
      if (!name.is_string()) return Fail();
      map[name.get<std::string>()] = Item(depth);
    }
    return map;
  }

  Tree Simple(uint64_t info, uint64_t bits) {
    if (info == kFalse || info == kTrue) return info == kTrue;
    if (info == kNull) return nullptr;
    if (info == kHalf) return HalfFloat(bits);
    if (info == kFloat)
      return std::bit_cast<float>(static_cast<uint32_t>(bits));
    if (info == kDouble) return std::bit_cast<double>(bits);
    return Fail();
  }

  std::string_view rest_;
  bool ok_ = true;
  size_t nodes_ = 0;
};

}  // namespace

std::optional<Tree> DecodeCbor(std::string_view bytes) {
  CborDecoder decoder(bytes);
  Tree tree = decoder.Item(0);
  if (!decoder.complete()) return std::nullopt;
  return std::make_optional(std::move(tree));
}

void AppendCbor(const Tree& tree, std::string* out) {
  if (const auto* text = tree.get_ptr<const std::string*>()) {
    AppendCborHead(kBytes, text->size(), out);
    out->append(*text);
    return;
  }
  if (!tree.is_structured()) return Tree::to_cbor(tree, *out);
  AppendCborHead(tree.is_object() ? kMap : kArray, tree.size(), out);
  for (auto item = tree.begin(); item != tree.end(); ++item) {
    if (tree.is_object()) AppendCbor(item.key(), out);
    AppendCbor(*item, out);
  }
}

}  // namespace strata::readable
