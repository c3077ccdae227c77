// Only the tree says which pages of an image are in use, and for which bucket,
// and its branches may come last. etcd's free pages even hold old leaves. So an
// image is compressed in two phases:
//
//   spool    as the pages arrive, whatever looks like a leaf of the key table
//            becomes a group of compressed rows, and any other page is
//            compressed whole
//   rebuild  a walk from the root reads the spool, and loads a new tree with
//            what it reaches; the rows of those leaves are only copied
//
// Invariant: the spool can restore every byte of the image. So a wrong guess,
// such as an old leaf whose overflow pages have been reused, only costs time.

#include "engine/btree/zstd/image_writer.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "engine/arena.h"
#include "engine/btree/page/checksum.h"
#include "engine/btree/page/node.h"
#include "engine/btree/zstd/bulk_loader.h"
#include "engine/btree/zstd/catalog.h"
#include "engine/btree/zstd/group.h"
#include "engine/btree/zstd/page_spool.h"

namespace strata::engine::btree {
namespace {

// Pages are spooled once this many bytes wait, or the larger number if they are
// to give the samples of a training.
constexpr size_t kSpoolBatchBytes = 256 << 10;
constexpr size_t kSampledBatchBytes = 4 << 20;
// A longer leaf is spooled page by page.
constexpr uint64_t kLongestSpooledLeaf = 4 << 20;
constexpr uint64_t kFewestSampleBytes = 16 << 10;
constexpr uint64_t kImageTrainingInterval = 128 << 20;
// Leaves room for the dictionaries that the database will train.
constexpr size_t kMaxImageDictionaries = kMaxDictionaries / 2;
// The key of a page in its group.
constexpr std::string_view kPageKey = "page";

using RunKind = SpooledRun::Kind;

// Returns where the page's last element ends, or nothing if the elements are
// not laid out as bbolt and Strata write them.
std::optional<size_t> ReadPageItems(const Page& page,
                                    std::vector<Item>* items) {
  size_t end = kHeaderBytes + page.count() * kElementBytes;
  for (int i = 0; i < page.count(); ++i) {
    Item item;
    if (!page.Get(i, &item) || item.flags > kBucketFlag || item.key.empty() ||
        page.PositionOf(item) != end) {
      return std::nullopt;
    }
    end += item.key.size() + item.value.size();
    items->push_back(item);
  }
  return end;
}

// What the two phases share.
struct SpooledImage {
  SpooledImage(const ImageWriter::Options& options, const Meta& newest,
               bool has_mark)
      : meta(newest),
        marked(has_mark),
        source(nullptr, meta.page_size, PageId(meta.high_water), &options.name),
        spool(options.env, options.scratch_path) {}

  bool Accepts(ChecksumState checksum) const {
    return checksum == ChecksumState::kRight ||
           (checksum == ChecksumState::kNone && !marked);
  }

  const Meta meta;
  const bool marked;        // every page in use has a checksum
  const PageSource source;  // has no bytes, and only words errors
  PageSpool spool;
  std::map<DictionaryId, std::string> dictionaries;
  RowCompressor compressor{DictionaryId::kNone, ""};  // with the last of them
  uint64_t row_bytes = 0;  // plain bytes of the leaves that were spooled
};

class Spooler {
 public:
  explicit Spooler(SpooledImage* image) : image_(image) {}

  uint64_t next_page() const { return next_page_; }
  // Spools pages from the front of `input`, and returns their size. Unless
  // `last`, it may wait for more bytes.
  StatusOr<size_t> Take(std::string_view input, bool last);

 private:
  struct Run {
    SpooledRun spooled;
    std::string_view bytes;
    size_t rows = 0;  // its share of rows_
  };

  uint64_t LeafPages(std::string_view page) const;
  Run Classify(std::string_view input, uint64_t leaf_pages);
  std::optional<RunKind> ReadLeaf(std::string_view run);
  void Train(uint64_t bytes);
  Status Spool(const Run& run, std::span<const Item> rows);

  SpooledImage* const image_;
  uint64_t next_page_ = 2;
  uint64_t next_training_ = 0;  // in SpooledImage::row_bytes
  DictionaryTrainer trainer_;
  std::vector<Item> rows_;  // of the leaves in the input
  GroupBuilder group_;
};

StatusOr<size_t> Spooler::Take(std::string_view input, bool last) {
  const Meta& meta = image_->meta;
  const bool trains = image_->row_bytes >= next_training_ &&
                      image_->dictionaries.size() < kMaxImageDictionaries;
  if (!last &&
      input.size() < (trains ? kSampledBatchBytes : kSpoolBatchBytes)) {
    return size_t{0};
  }
  std::vector<Run> runs;
  rows_.clear();
  std::string_view rest = input;
  while (next_page_ < meta.high_water && rest.size() >= meta.page_size) {
    const uint64_t leaf_pages = LeafPages(rest);
    if (!last && leaf_pages * meta.page_size > rest.size()) break;
    runs.push_back(Classify(rest, leaf_pages));
    next_page_ += runs.back().spooled.pages;
    rest.remove_prefix(runs.back().bytes.size());
  }
  uint64_t bytes = 0;
  for (const Item& row : rows_) bytes += row.value.size();
  image_->row_bytes += bytes;
  if (trains && bytes >= kFewestSampleBytes) Train(bytes);
  std::span<const Item> rows = rows_;
  for (const Run& run : runs) {
    RETURN_IF_ERROR(Spool(run, rows.first(run.rows)));
    rows = rows.subspan(run.rows);
  }
  // A copy of a db file may be longer than its metas say.
  return input.size() - (next_page_ < meta.high_water ? rest.size() : 0);
}

// The pages of the leaf that seems to begin here, or 0.
uint64_t Spooler::LeafPages(std::string_view page) const {
  const auto header = Load<PageHeader>(page.data());
  const uint64_t pages = uint64_t{header.overflow} + 1;
  const bool plausible = header.id == next_page_ && header.flags == kLeafPage &&
                         header.count > 0 &&
                         pages <= image_->meta.high_water - next_page_ &&
                         pages * image_->meta.page_size <= kLongestSpooledLeaf;
  return plausible ? pages : 0;
}

Spooler::Run Spooler::Classify(std::string_view input, uint64_t leaf_pages) {
  const uint32_t page_size = image_->meta.page_size;
  if (leaf_pages > 0 && leaf_pages * page_size <= input.size()) {
    const std::string_view leaf = input.substr(0, leaf_pages * page_size);
    const size_t before = rows_.size();
    if (const std::optional<RunKind> kind = ReadLeaf(leaf)) {
      return {{*kind, next_page_, leaf_pages}, leaf, rows_.size() - before};
    }
    rows_.resize(before);
  }
  const std::string_view page = input.substr(0, page_size);
  return {{AllZero(page) ? RunKind::kZeros : RunKind::kPage, next_page_}, page};
}

// Adds the leaf's rows to rows_. Returns nothing unless they have revisions as
// keys, and determine every byte of an intact leaf.
std::optional<RunKind> Spooler::ReadLeaf(std::string_view run) {
  Page page;
  const char* reason = nullptr;
  if (!Page::Parse(run, &page, &reason)) return std::nullopt;
  const size_t first = rows_.size();
  const std::optional<size_t> end = ReadPageItems(page, &rows_);
  if (!end) return std::nullopt;
  for (size_t i = first; i < rows_.size(); ++i) {
    if (rows_[i].flags != 0 || !KeyParts::Of(rows_[i].key) ||
        (i > first && !KeyLess(rows_[i - 1].key, rows_[i].key))) {
      return std::nullopt;
    }
  }
  const ChecksumState checksum = ReadChecksum(run);
  const bool sealed = checksum == ChecksumState::kRight;
  if (sealed) run.remove_suffix(kChecksumBytes);
  if (!image_->Accepts(checksum) || *end > run.size() ||
      !AllZero(run.substr(*end))) {
    return std::nullopt;
  }
  return sealed ? RunKind::kSealedLeaf : RunKind::kLeaf;
}

void Spooler::Train(uint64_t bytes) {
  next_training_ = image_->row_bytes +
                   std::min(3 * image_->row_bytes, kImageTrainingInterval);
  Samples samples;
  const size_t stride = Samples::Stride(rows_.size(), bytes);
  for (size_t i = 0; i < rows_.size() && !samples.full(); i += stride) {
    samples.Add(rows_[i].key, rows_[i].value);
  }
  auto dictionary = trainer_.TrainBetter(samples, &image_->compressor);
  if (!dictionary) return;
  const DictionaryId id = DictionaryIdAfter(
      image_->dictionaries.empty() ? DictionaryId::kNone
                                   : image_->dictionaries.rbegin()->first);
  image_->compressor = RowCompressor(id, *dictionary);
  image_->dictionaries[id] = *std::move(dictionary);
}

Status Spooler::Spool(const Run& run, std::span<const Item> rows) {
  const Item page = {.key = kPageKey, .value = run.bytes, .child = {}};
  if (run.spooled.kind == RunKind::kPage) rows = {&page, 1};
  group_.Clear();
  for (const Item& item : rows) {
    ASSIGN_OR_RETURN(const StoredRow row,
                     image_->compressor.Compress(item.key, item.value));
    group_.Add(item.key, row);
  }
  SpooledRun spooled = run.spooled;
  if (!group_.empty()) spooled.group = group_.Finish();
  return image_->spool.Append(spooled);
}

// Reads the pages of a spooled image, each of them once.
class SpoolReader {
 public:
  SpoolReader(SpooledImage* image, RowDecompressor::Dictionaries dictionaries)
      : image_(image),
        decompressor_(std::move(dictionaries)),
        reached_(image->meta.high_water, false) {}

  // Returns the rows of the leaf at `id`, if it was spooled as one. They are
  // valid until the next call. Otherwise the page remains to be read.
  StatusOr<std::optional<ElementRows>> TakeRows(PageId id);
  // Returns the page with its overflow, verified.
  StatusOr<std::string> TakePage(PageId id);

 private:
  Status CheckUnread(uint64_t id, uint64_t pages) const;
  void MarkRead(const SpooledRun& run, uint64_t id, uint64_t pages);
  Status AppendPage(uint64_t id, std::string* out);
  ElementRows RowsOf(const SpooledRun& run);
  Status Expand(const SpooledRun& run);

  SpooledImage* const image_;
  const RowDecompressor decompressor_;
  std::vector<bool> reached_;
  // The last run that was decompressed.
  uint64_t expanded_first_ = 0;
  std::string expanded_;
};

Status SpoolReader::CheckUnread(uint64_t id, uint64_t pages) const {
  const PageSource& source = image_->source;
  if (id < 2 || id >= reached_.size() || pages > reached_.size() - id) {
    return source.Damaged(PageId(id), "beyond the last page");
  }
  for (uint64_t i = id; i < id + pages; ++i) {
    if (reached_[i]) return source.Damaged(PageId(i), "referenced twice");
  }
  return Status::Ok();
}

void SpoolReader::MarkRead(const SpooledRun& run, uint64_t id, uint64_t pages) {
  for (uint64_t i = id; i < id + pages; ++i) reached_[i] = true;
  image_->spool.Release(run, pages);
}

StatusOr<std::optional<ElementRows>> SpoolReader::TakeRows(PageId id) {
  RETURN_IF_ERROR(CheckUnread(id.value(), 1));
  ASSIGN_OR_RETURN(const SpooledRun run, image_->spool.Find(id.value()));
  if (run.first != id.value() ||
      (run.kind != RunKind::kLeaf && run.kind != RunKind::kSealedLeaf)) {
    return std::optional<ElementRows>();
  }
  RETURN_IF_ERROR(CheckUnread(run.first, run.pages));
  MarkRead(run, run.first, run.pages);
  return std::optional(ElementRows::OfGroup(run.group));
}

StatusOr<std::string> SpoolReader::TakePage(PageId id) {
  const PageSource& source = image_->source;
  std::string bytes;
  RETURN_IF_ERROR(CheckUnread(id.value(), 1));
  RETURN_IF_ERROR(AppendPage(id.value(), &bytes));
  const auto header = Load<PageHeader>(bytes.data());
  if (header.id != id.value()) {
    return source.Damaged(id, "the header has the wrong page number");
  }
  if (header.overflow > 0) {
    RETURN_IF_ERROR(CheckUnread(id.value() + 1, header.overflow));
  }
  for (uint64_t i = 1; i <= header.overflow; ++i) {
    RETURN_IF_ERROR(AppendPage(id.value() + i, &bytes));
  }
  if (!image_->Accepts(ReadChecksum(bytes))) {
    return source.Damaged(id, "checksum mismatch");
  }
  return bytes;
}

Status SpoolReader::AppendPage(uint64_t id, std::string* out) {
  const uint32_t page_size = image_->meta.page_size;
  ASSIGN_OR_RETURN(const SpooledRun run, image_->spool.Find(id));
  if (run.first != expanded_first_) RETURN_IF_ERROR(Expand(run));
  out->append(expanded_, (id - run.first) * page_size, page_size);
  MarkRead(run, id, 1);
  return Status::Ok();
}

Status SpoolReader::Expand(const SpooledRun& run) {
  expanded_first_ = run.first;
  expanded_.assign(run.pages * image_->meta.page_size, '\0');
  if (run.kind == RunKind::kZeros) return Status::Ok();
  Arena arena;
  Node leaf;
  std::string buffer;
  ElementRows rows = ElementRows::OfGroup(run.group);
  for (; rows.Valid(); rows.Next()) {
    ASSIGN_OR_RETURN(const auto plain,
                     decompressor_.Decompress(rows.row(), &buffer));
    leaf.items.push_back({0, arena.Copy(rows.key()), arena.Copy(plain), {}});
  }
  RETURN_IF_ERROR(rows.status());
  if (run.kind == RunKind::kPage) {
    expanded_ = leaf.items.front().value;
    return Status::Ok();
  }
  EncodePiece(WholeNode(leaf), PageId(run.first),
              static_cast<uint32_t>(run.pages - 1), expanded_.data());
  if (run.kind == RunKind::kSealedLeaf) {
    Seal(expanded_.data(), expanded_.size());
  }
  return Status::Ok();
}

// Checks the tree as an open of the image would, because damage that was copied
// would get new checksums.
class Rebuilder {
 public:
  Rebuilder(SpooledImage* image, SpoolReader* pages, PageStream* out)
      : image_(image), source_(image->source), pages_(pages), out_(out) {}

  // Returns the root page.
  StatusOr<PageId> Run();

 private:
  // A bucket that is being copied.
  struct Target {
    BulkLoader* tree = nullptr;   // null for the bucket of buckets
    GroupPacker* rows = nullptr;  // set for the key table
    std::string last = {};        // the last key of a leaf
    std::string low = {};         // the highest key of a branch
  };

  Status CopyPage(PageId id, int depth, Target* to);
  Status CopyRows(PageId id, ElementRows rows, Target* to);
  Status CopyItems(PageId id, const Page& page, int depth, Target* to);
  Status CopyItem(PageId id, const Item& item, int depth, Target* to);
  StatusOr<std::string> CopyBucket(PageId id, const Item& item, int depth,
                                   bool key_table);
  Status CheckOrder(PageId id, std::string_view key, Target* to) const;
  Status AddCatalog();

  SpooledImage* const image_;
  const PageSource& source_;
  SpoolReader* const pages_;
  PageStream* const out_;
  std::map<std::string, ImageItem> buckets_;
  CompressionUsage usage_;
};

StatusOr<PageId> Rebuilder::Run() {
  Target buckets;
  RETURN_IF_ERROR(CopyPage(PageId(image_->meta.root.root), 0, &buckets));
  RETURN_IF_ERROR(AddCatalog());
  BulkLoader root(out_);
  for (const auto& [name, item] : buckets_) RETURN_IF_ERROR(root.Add(item));
  return root.Finish();
}

Status Rebuilder::CopyPage(PageId id, int depth, Target* to) {
  if (depth > kMaxDepth) return source_.Damaged(id, "the tree is too deep");
  if (to->rows != nullptr) {
    ASSIGN_OR_RETURN(const auto rows, pages_->TakeRows(id));
    if (rows) return CopyRows(id, *rows, to);
  }
  ASSIGN_OR_RETURN(const std::string bytes, pages_->TakePage(id));
  Page page;
  const char* reason = nullptr;
  if (!Page::Parse(bytes, &page, &reason)) return source_.Damaged(id, reason);
  return CopyItems(id, page, depth, to);
}

Status Rebuilder::CopyRows(PageId id, ElementRows rows, Target* to) {
  for (; rows.Valid(); rows.Next()) {
    RETURN_IF_ERROR(CheckOrder(id, rows.key(), to));
    RETURN_IF_ERROR(to->rows->Add(rows.key(), rows.row()));
  }
  return rows.status();
}

Status Rebuilder::CopyItems(PageId id, const Page& page, int depth,
                            Target* to) {
  std::vector<Item> items;
  if (!ReadPageItems(page, &items) || (items.empty() && !page.is_leaf())) {
    return source_.Damaged(id, "the elements are invalid");
  }
  for (const Item& item : items) {
    if (page.is_leaf()) {
      RETURN_IF_ERROR(CheckOrder(id, item.key, to));
      RETURN_IF_ERROR(CopyItem(id, item, depth, to));
    } else if (item.key <= to->last || item.key < to->low) {
      return source_.Damaged(id, "keys are out of order");
    } else {
      to->low = item.key;
      RETURN_IF_ERROR(CopyPage(item.child, depth + 1, to));
    }
  }
  return Status::Ok();
}

Status Rebuilder::CopyItem(PageId id, const Item& item, int depth, Target* to) {
  if (to->rows != nullptr) {
    if (item.flags != 0) {
      return source_.Damaged(id, "the key table has a nested bucket");
    }
    ASSIGN_OR_RETURN(const StoredRow row,
                     image_->compressor.Compress(item.key, item.value));
    return to->rows->Add(item.key, row);
  }
  ImageItem copy = ImageItem::Of(item.key, item.value, item.flags);
  if (item.flags == kBucketFlag) {
    const bool key_table =
        to->tree == nullptr && item.key == TableName(Table::kKey);
    ASSIGN_OR_RETURN(const std::string value,
                     CopyBucket(id, item, depth + 1, key_table));
    copy = ImageItem::Of(item.key, value, kBucketFlag);
  }
  if (to->tree != nullptr) return to->tree->Add(std::move(copy));
  buckets_[std::string(item.key)] = std::move(copy);
  return Status::Ok();
}

StatusOr<std::string> Rebuilder::CopyBucket(PageId id, const Item& item,
                                            int depth, bool key_table) {
  if (depth > kMaxDepth) return source_.Damaged(id, "the tree is too deep");
  ASSIGN_OR_RETURN(const Bucket bucket, ParseBucket(source_, id, item));
  BulkLoader tree(out_);
  GroupPacker rows(image_->meta.page_size,
                   [&](std::string_view key, std::string_view value) {
                     usage_.Add(key, value);
                     return tree.Add(ImageItem::Of(key, value));
                   });
  Target to = {.tree = &tree, .rows = key_table ? &rows : nullptr};
  RETURN_IF_ERROR(bucket.root == 0 ? CopyItems(id, bucket.leaf, depth, &to)
                                   : CopyPage(PageId(bucket.root), depth, &to));
  RETURN_IF_ERROR(rows.Flush());
  return tree.FinishBucket(bucket.sequence);
}

Status Rebuilder::CheckOrder(PageId id, std::string_view key,
                             Target* to) const {
  if (!KeyLess(to->last, key) || KeyLess(key, to->low)) {
    return source_.Damaged(id, "keys are out of order");
  }
  to->last = key;
  return Status::Ok();
}

Status Rebuilder::AddCatalog() {
  usage_.written_bytes = image_->row_bytes;
  BulkLoader dictionaries(out_);
  for (const auto& [id, bytes] : image_->dictionaries) {
    const bool newest = id == image_->dictionaries.rbegin()->first;
    if (!newest && !usage_.rows.contains(id)) continue;
    RETURN_IF_ERROR(dictionaries.Add(
        ImageItem::Of(DictionaryKey(CopyIdOf(id)),
                      DictionaryCopyValue(bytes, out_->page_size()))));
    RETURN_IF_ERROR(dictionaries.Add(
        ImageItem::Of(DictionaryKey(id), DictionaryValue(bytes))));
  }
  BulkLoader totals(out_);
  for (const auto& [key, value] : usage_.Encode()) {
    RETURN_IF_ERROR(totals.Add(ImageItem::Of(key, value)));
  }
  for (const auto& [name, tree] : {std::pair(kDictionaryBucket, &dictionaries),
                                   std::pair(kUsageBucket, &totals)}) {
    ASSIGN_OR_RETURN(const std::string value, tree->FinishBucket(0));
    buckets_[std::string(name)] = ImageItem::Of(name, value, kBucketFlag);
  }
  return Status::Ok();
}

class ImageWriterImpl final : public ImageWriter {
 public:
  explicit ImageWriterImpl(Options options)
      : options_(std::move(options)),
        copies_(options_.compression == Compression::kNone) {}

  Status Write(std::string_view piece) override {
    while (!copies_ && !piece.empty()) {
      const std::string_view part = piece.substr(0, kSpoolBatchBytes);
      input_ += part;
      piece.remove_prefix(part.size());
      RETURN_IF_ERROR(TakeInput(/*last=*/false));
    }
    return Append(piece);
  }

  Status Finish() override {
    if (!copies_) RETURN_IF_ERROR(TakeInput(/*last=*/true));
    if (!image_ || !spooler_) return Status::Ok();
    if (spooler_->next_page() < image_->meta.high_water) {
      return image_->source.Damaged(PageId(spooler_->next_page()),
                                    "the file is truncated");
    }
    RETURN_IF_ERROR(image_->spool.Flush());
    Status status = Rebuild(&*image_);
    spooler_.reset();
    image_.reset();
    return status;
  }

 private:
  Status Append(std::string_view bytes) {
    if (bytes.empty()) return Status::Ok();
    const uint64_t offset = std::exchange(size_, size_ + bytes.size());
    return options_.write(offset, bytes);
  }

  Status TakeInput(bool last) {
    if (!spooler_) {
      if (!last && input_.size() < 2 * size_t{kMaxPageSize}) {
        return Status::Ok();
      }
      ReadImageMetas();
    }
    copies_ = !spooler_;
    if (!spooler_) return Append(std::exchange(input_, {}));
    ASSIGN_OR_RETURN(const size_t taken, spooler_->Take(input_, last));
    input_.erase(0, taken);
    return Status::Ok();
  }

  // Begins to spool if both metas are valid, and those of a plain file.
  void ReadImageMetas() {
    if (input_.size() < 2 * size_t{kMinPageSize}) return;
    Meta metas[2];
    if (!DecodeMeta(input_.data(), 0, &metas[0]).empty()) return;
    const size_t page_size = metas[0].page_size;
    if (input_.size() < 2 * page_size ||
        !DecodeMeta(input_.data() + page_size, 1, &metas[1]).empty()) {
      return;
    }
    ChecksumState marks[2];
    for (int slot = 0; slot < 2; ++slot) {
      marks[slot] = CheckMark({input_.data() + slot * page_size, page_size});
      if (marks[slot] == ChecksumState::kWrong || metas[slot].compressed() ||
          metas[slot].page_size != page_size) {
        return;
      }
    }
    const int newest = metas[1].tx > metas[0].tx ? 1 : 0;
    spooler_.emplace(&image_.emplace(options_, metas[newest],
                                     marks[newest] == ChecksumState::kRight));
    input_.erase(0, 2 * page_size);
    size_ = 2 * page_size;
  }

  Status Rebuild(SpooledImage* image) {
    RowDecompressor::Dictionaries dictionaries;
    for (const auto& [id, bytes] : image->dictionaries) {
      ASSIGN_OR_RETURN(dictionaries[id],
                       RowDecompressor::LoadDictionary(bytes));
    }
    SpoolReader pages(image, std::move(dictionaries));
    const Backend::Sink sink = [this](std::string_view bytes) {
      return Append(bytes);
    };
    PageStream out(image->meta.page_size, &sink, /*layout_only=*/false);
    ASSIGN_OR_RETURN(const PageId root, Rebuilder(image, &pages, &out).Run());
    RETURN_IF_ERROR(out.Flush());
    Meta meta = image->meta;
    meta.version = kCompressedVersion;
    return options_.write(0, EncodeImageMetas(meta, root, out.pages()));
  }

  const Options options_;
  bool copies_;
  uint64_t size_ = 0;  // of the new file
  std::string input_;
  // Both are set while an image is being compressed.
  std::optional<SpooledImage> image_;
  std::optional<Spooler> spooler_;
};

}  // namespace

std::unique_ptr<ImageWriter> ImageWriter::New(Options options) {
  return std::make_unique<ImageWriterImpl>(std::move(options));
}

}  // namespace strata::engine::btree
