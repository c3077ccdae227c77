#pragma once

#include <cstdint>
#include <string_view>

#include "engine/btree/page/page.h"

// An older version of a page passes its own checksum. So a parent repeats the
// checksum of each child, its *link* (format.md, "Links"). A link of 0 is
// unknown, and matches every page. All functions here are thread-safe.
namespace strata::engine::btree {

inline constexpr size_t kLinkBytes = sizeof(uint32_t);
inline constexpr char kWrongVersion[] =
    "not the version that its parent refers to: the disk lost a write, or the "
    "file was copied during writes";

// What a parent says about a page. Borrows the keys.
struct PageRef {
  PageId id = {};
  uint32_t link = 0;
  // The page's keys are in [low, high). Empty: no bound.
  std::string_view low = {};
  std::string_view high = {};
};

// Whether the item leads to a page, or may do so.
inline bool HasLink(const Item& item) {
  return item.flags != 0 || item.child != PageId();
}

// The link to a page with its overflow; 0 if it has no checksum.
uint32_t LinkTo(std::string_view run);
// The place of the page's links; empty if it has no space for them.
std::string_view LinksOf(const Page& page);
uint32_t LinkAt(const Page& page, int i);

// As Page::Get, and sets Item::link.
inline bool GetLinked(const Page& page, int i, Item* item) {
  if (!page.Get(i, item)) return false;
  item->link = HasLink(*item) ? LinkAt(page, i) : 0;
  return true;
}

// Changes `*ref` from that of `branch` to that of its child `at`. False if
// there is no such child, or an element leads outside the page.
bool RefToChild(const Page& branch, int at, PageRef* ref);

// Whether the page is intact, but not the version that `link` names.
bool BreaksLink(std::string_view run, uint32_t link);

// As PageSource::Read, but DataLoss if the page contradicts `ref`.
StatusOr<Page> Follow(const PageSource& source, const PageRef& ref);

// DataLoss if the page, of any kind, breaks the link. Ignores other damage.
Status CheckLink(const PageSource& source, const PageRef& ref);
// Does that for each link on page `id`.
// REQUIRES: source.Verify(id) is OK
Status CheckLinks(const PageSource& source, PageId id);

}  // namespace strata::engine::btree
