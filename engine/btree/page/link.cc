#include "engine/btree/page/link.h"

#include "engine/btree/page/checksum.h"

namespace strata::engine::btree {
namespace {

// An element that leads outside the page is left for its reader to report.
bool LeavesBounds(const Page& page, const PageRef& ref) {
  std::string_view first;
  std::string_view last;
  if (page.count() == 0 || !page.Key(0, &first) ||
      !page.Key(page.count() - 1, &last)) {
    return false;
  }
  return KeyLess(first, ref.low) ||
         (!ref.high.empty() && !KeyLess(last, ref.high));
}

// Empty if the page's header is damaged.
std::string_view RunAt(const PageSource& source, PageId id) {
  if (source.CheckExtent(id) != nullptr) return {};
  const std::string_view run(source.at(id),
                             source.at(id + source.header(id).overflow + 1));
  return IsReadable(&run.back()) ? run : std::string_view();
}

}  // namespace

uint32_t LinkTo(std::string_view run) {
  const auto checksum = Load<Checksum>(run.data() + RoomIn(run.size()));
  return checksum.magic == kChecksumMagic ? checksum.crc : 0;
}

std::string_view LinksOf(const Page& page) {
  Item last;
  if (page.count() == 0 || !page.Get(page.count() - 1, &last) ||
      !HasLink(last) || LinkTo(page.run()) == 0) {
    return {};
  }
  const size_t at = page.PositionOf(last) + last.key.size() + last.value.size();
  const size_t bytes = page.count() * kLinkBytes;
  if (at + bytes > RoomIn(page.bytes())) return {};
  return page.run().substr(at, bytes);
}

uint32_t LinkAt(const Page& page, int i) {
  const std::string_view links = LinksOf(page);
  return links.empty() ? 0 : Load<uint32_t>(&links[i * kLinkBytes]);
}

bool RefToChild(const Page& branch, int at, PageRef* ref) {
  Item item;
  if (at < 0 || at >= branch.count() || !GetLinked(branch, at, &item)) {
    return false;
  }
  *ref = {item.child, item.link, item.key, ref->high};
  return at + 1 == branch.count() || branch.Key(at + 1, &ref->high);
}

bool BreaksLink(std::string_view run, uint32_t link) {
  return link != 0 && LinkTo(run) != link &&
         ReadChecksum(run) == ChecksumState::kRight;
}

StatusOr<Page> Follow(const PageSource& source, const PageRef& ref) {
  StatusOr<Page> page = source.Read(ref.id);
  if (page.ok() && source.checksum_rule() != ChecksumRule::kUnchecked &&
      (ref.link != 0 ? BreaksLink(page->run(), ref.link)
                     : LeavesBounds(*page, ref))) {
    return source.Damaged(ref.id, kWrongVersion);
  }
  return page;
}

Status CheckLink(const PageSource& source, const PageRef& ref) {
  const std::string_view run = RunAt(source, ref.id);
  if (run.empty()) return Status::Ok();
  Page page;
  const char* reason = nullptr;
  const bool wrong = ref.link != 0
                         ? BreaksLink(run, ref.link)
                         : Page::Parse(run, &page, &reason) &&
                               LeavesBounds(page, ref) &&
                               ReadChecksum(run) == ChecksumState::kRight;
  return wrong ? source.Damaged(ref.id, kWrongVersion) : Status::Ok();
}

Status CheckLinks(const PageSource& source, PageId id) {
  Page page;
  const char* reason = nullptr;
  if (!Page::Parse(RunAt(source, id), &page, &reason) ||
      (page.is_leaf() && LinksOf(page).empty())) {
    return Status::Ok();
  }
  for (int i = 0; i < page.count(); ++i) {
    PageRef ref;
    if (Item item; page.is_leaf()) {
      if (!GetLinked(page, i, &item) ||
          item.value.size() != sizeof(BucketHeader))
        continue;
      ref = {PageId(Load<BucketHeader>(item.value.data()).root), item.link};
    } else if (!RefToChild(page, i, &ref)) {
      continue;
    }
    RETURN_IF_ERROR(CheckLink(source, ref));
  }
  return Status::Ok();
}

}  // namespace strata::engine::btree
