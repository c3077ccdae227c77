#include "base/format.h"
#include "cmd/utl/common/output.h"
#include "cmd/utl/common/target.h"
#include "cmd/utl/inspect/commands.h"
#include "cmd/utl/inspect/explain.h"
#include "cmd/utl/readers/db_reader.h"

namespace strata::utl {
namespace {

using engine::btree::PageRole;
using engine::btree::PageUse;

struct PageArguments {
  Target target;
  uint64_t page = 0;
  bool hex = false;
};

// A page with its overflow pages, and what the tree walk found out about it.
struct Whole {
  uint64_t first = 0;
  uint64_t pages = 1;
  std::string bucket;
  std::string role;
};

std::string RoleText(const engine::btree::PageMap& map, uint64_t asked,
                     uint64_t first) {
  const PageUse& use = map.pages[first];
  std::string text = PageRoleName(use.role);
  if (use.role == PageRole::kFree) text += ", with its previous content";
  if (asked != first) {
    text = Format("overflow {} of page {}, a {}", asked - first, first, text);
  }
  if (use.role == PageRole::kBranch || use.role == PageRole::kLeaf ||
      use.role == PageRole::kDamaged) {
    const std::string& bucket = map.buckets[use.bucket];
    if (use.role != PageRole::kDamaged) {
      text += bucket.empty() ? " of the root bucket"
                             : Format(" of bucket {}", bucket);
    }
    if (use.parent != engine::btree::PageId()) {
      text += Format(", child of page {}", use.parent);
    }
  }
  return text;
}

// For a page outside any tree: the page count in its header, if the file has
// that many.
uint64_t PagesByHeader(const engine::btree::Inspection& file, uint64_t page) {
  const auto header = engine::btree::Load<engine::btree::PageHeader>(
      file.data() + page * file.page_size());
  const uint64_t wanted = uint64_t{header.overflow} + 1;
  return wanted <= file.pages() - page ? wanted : 1;
}

// Guesses the bucket of a page outside any tree, from the format of its first
// key.
std::string GuessBucket(const engine::btree::Inspection& file, uint64_t page) {
  const std::string_view bytes(file.data() + page * file.page_size(),
                               file.page_size());
  engine::btree::Page parsed;
  const char* reason = nullptr;
  std::string_view key;
  engine::ChangeId id;
  bool tombstone = false;
  const bool revision = engine::btree::Page::Parse(bytes, &parsed, &reason) &&
                        parsed.count() > 0 && parsed.Key(0, &key) &&
                        engine::ParseRevisionKey(key, &id, &tombstone);
  return revision ? std::string(engine::TableName(engine::Table::kKey)) : "";
}

Whole FindWhole(const Context& context, const engine::btree::Inspection& file,
                uint64_t page, FaultLog* faults) {
  const int newest = file.metas().Newest();
  if (newest < 0) {
    return {page, 1, GuessBucket(file, page), "unknown: no valid meta page"};
  }
  const engine::btree::Tree tree = file.TreeOf(newest);
  if (page >= tree.meta.high_water) {
    return {page, 1, "", "above the high water mark: never used"};
  }
  const engine::btree::PageMap map = MapTree(context, tree, faults, nullptr);
  Whole whole;
  const PageUse& use = map.pages[page];
  whole.first = use.role == PageRole::kOverflow ? use.parent.value() : page;
  const PageUse& first = map.pages[whole.first];
  whole.role = RoleText(map, page, whole.first);
  whole.bucket = map.buckets[first.bucket];
  whole.pages = uint64_t{first.overflow} + 1;
  const bool in_no_tree = first.role == PageRole::kFree ||
                          first.role == PageRole::kUnreached ||
                          first.role == PageRole::kDamaged;
  if (in_no_tree) whole.bucket = GuessBucket(file, page);
  if (first.role == PageRole::kDamaged) {
    whole.pages = PagesByHeader(file, page);
  }
  return whole;
}

void PrintRanges(const Context& context, const engine::btree::Inspection& file,
                 const std::vector<ByteRange>& ranges, bool hex) {
  const bool dump = hex && context.format == OutputFormat::kSimple;
  Rows rows(context,
            {{"offset", 10}, {"bytes", 6}, {"field", 18}, {"meaning", 0}});
  for (const ByteRange& range : ranges) {
    rows.Add({range.offset, range.bytes, range.field, range.meaning});
    if (dump) {
      HexDump(context.out, range.offset,
              {file.data() + range.offset, range.bytes});
    }
  }
  rows.Finish();
}

Status ShowPage(const Context& context, const PageArguments& options) {
  ASSIGN_OR_RETURN(const std::string path,
                   DatabasePath(context.env, options.target));
  FaultLog faults(context);
  ASSIGN_OR_RETURN(const auto file, OpenInspection(context, path, &faults));
  if (options.page >= file->pages()) {
    return OutOfRangeError(
        Format("{} offset {}: there is no page {}; the page count is {}", path,
               file->file_bytes(), options.page, file->pages()));
  }
  const Whole whole = FindWhole(context, *file, options.page, &faults);
  const uint64_t offset = whole.first * file->page_size();
  const uint64_t bytes =
      std::min(whole.pages * file->page_size(), file->file_bytes() - offset);
  PageExplainer explainer({file->data() + offset, bytes}, offset, whole.bucket);
  if (context.format == OutputFormat::kSimple) {
    *context.out << "page " << options.page << ": " << whole.role << "\n";
  }
  PrintRanges(context, *file, explainer.Explain(whole.first), options.hex);
  return faults.Result(path);
}

}  // namespace

void AddDbPage(Command* db) {
  auto options = std::make_shared<PageArguments>();
  Command* command = db->Add("page", "Explain every byte of one page");
  command->positionals.Add("N", &options->page, "Page number")->required = true;
  AddTarget(command, &options->target, "FILE");
  command->flags.Add("hex", &options->hex, "Also print a hex dump");
  command->notes =
      "An overflow page is shown with the whole page that it belongs to.\n"
      "Example, one of the two meta pages:\n\n"
      "  stratautl db page 0 data/member/snap/db";
  SetRun(command, options, ShowPage);
}

}  // namespace strata::utl
