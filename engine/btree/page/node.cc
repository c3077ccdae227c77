#include "engine/btree/page/node.h"

#include <algorithm>

#include "engine/btree/page/checksum.h"

namespace strata::engine::btree {
namespace {

// Concatenates byte ranges. Ranges that are adjacent in the source share one
// memcpy, which usually covers all the data that a page keeps.
class Copier {
 public:
  explicit Copier(char* out) : out_(out) {}
  ~Copier() { Flush(); }
  Copier(const Copier&) = delete;
  Copier& operator=(const Copier&) = delete;

  void Add(std::string_view bytes) {
    if (bytes.empty()) return;
    if (bytes.data() != waiting_.data() + waiting_.size()) {
      Flush();
      waiting_ = bytes;
    } else {
      waiting_ = {waiting_.data(), waiting_.size() + bytes.size()};
    }
  }

 private:
  void Flush() {
    if (waiting_.empty()) return;
    std::memcpy(out_, waiting_.data(), waiting_.size());
    out_ += waiting_.size();
  }

  char* out_;
  std::string_view waiting_;
};

void StoreElement(const Item& item, bool leaf, size_t position, char* out) {
  const auto at = static_cast<uint32_t>(position);
  const auto key_bytes = static_cast<uint32_t>(item.key.size());
  if (leaf) {
    const LeafElement element = {item.flags, at, key_bytes,
                                 static_cast<uint32_t>(item.value.size())};
    std::memcpy(out, &element, sizeof element);
  } else {
    const BranchElement element = {at, key_bytes, item.child.value()};
    std::memcpy(out, &element, sizeof element);
  }
}

}  // namespace

bool AppendItems(const Page& page, std::vector<Item>* items, int first) {
  for (int i = first; i < page.count(); ++i) {
    Item item;
    if (!GetLinked(page, i, &item)) return false;
    items->push_back(item);
  }
  return true;
}

size_t NodeBytes(const Node& node) {
  size_t bytes = kHeaderBytes;
  for (const Item& item : node.items) bytes += ItemBytes(item);
  return bytes;
}

Piece WholeNode(const Node& node) {
  CHECK(!node.only_child);
  return {node.leaf, node.items, NodeBytes(node)};
}

std::vector<Piece> Split(const Node& node, uint32_t page_size, double fill) {
  const Piece whole = WholeNode(node);
  const std::span<const Item> items = whole.items;
  const size_t room = RoomIn(page_size);
  if (whole.bytes <= room && items.size() <= kMaxElements) return {whole};
  const size_t least = node.leaf ? 1 : 2;
  const auto threshold = std::min(static_cast<size_t>(page_size * fill), room);
  std::vector<Piece> pieces;
  size_t rest = whole.bytes;  // bytes not yet in a finished piece
  size_t begin = 0;
  size_t bytes = kHeaderBytes;
  for (size_t i = 0; i < items.size(); ++i) {
    const size_t item = ItemBytes(items[i]);
    const size_t count = i - begin;
    const bool full = bytes + item > threshold || count == kMaxElements;
    const bool rest_fits = rest <= room && items.size() - begin <= kMaxElements;
    if (full && !rest_fits && count >= least && items.size() - i >= least) {
      pieces.push_back({node.leaf, items.subspan(begin, count), bytes});
      rest -= bytes - kHeaderBytes;
      begin = i;
      bytes = kHeaderBytes;
    }
    bytes += item;
  }
  pieces.push_back({node.leaf, items.subspan(begin), bytes});
  return pieces;
}

std::vector<Piece> SplitDensely(const Node& leaf, uint32_t page_size) {
  constexpr uint64_t kPagesMax = 3;
  constexpr double kEnoughFill = 0.75;
  std::vector<Piece> pieces = {{true, {}, kHeaderBytes}};
  for (const Item& item : leaf.items) {
    const Piece& last = pieces.back();
    const uint64_t pages = PagesForBytes(last.bytes, page_size);
    const uint64_t needed =
        PagesForBytes(last.bytes + ItemBytes(item), page_size);
    const bool filled = static_cast<double>(last.bytes) >=
                        kEnoughFill * static_cast<double>(pages * page_size);
    if (!last.items.empty() && needed > pages && (filled || needed > kPagesMax))
      pieces.push_back({true, {}, kHeaderBytes});
    Piece& open = pieces.back();
    open.items = {&item - open.items.size(), &item + 1};
    open.bytes += ItemBytes(item);
  }
  return pieces;
}

void EncodePiece(const Piece& piece, PageId id, uint32_t overflow, char* out) {
  CHECK_LE(piece.items.size(), kMaxElements);
  const PageHeader header = {id.value(), piece.leaf ? kLeafPage : kBranchPage,
                             static_cast<uint16_t>(piece.items.size()),
                             overflow};
  std::memcpy(out, &header, sizeof header);
  size_t element = kHeaderBytes;
  size_t data = element + piece.items.size() * kElementBytes;
  Copier copier(out + data);
  for (const Item& item : piece.items) {
    StoreElement(item, piece.leaf, data - element, out + element);
    element += kElementBytes;
    copier.Add(item.key);
    copier.Add(item.value);
    data += item.key.size() + item.value.size();
  }
  std::fill(out + data, out + piece.bytes, '\0');
  if (piece.bytes - data < piece.items.size() * kLinkBytes) return;
  for (const Item& item : piece.items) {
    StoreLittle32(out + data, item.link);
    data += kLinkBytes;
  }
}

}  // namespace strata::engine::btree
