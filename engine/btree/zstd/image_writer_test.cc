#include "engine/btree/zstd/image_writer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"
#include "base/testing/fake_env.h"
#include "engine/backends/btree_backend.h"
#include "engine/btree/testing/file_testing.h"
#include "tests/correctness/plants/planted.h"

namespace strata::engine::btree::image_writing {
namespace {

constexpr BtreeOptions kSmallPages = {
    .page_size = 1024, .initial_mmap_bytes = 0, .fsync = false};
constexpr FakeEnvOptions kLargeFiles = {.file_bytes_max = 64 << 20};

using Tables = std::map<std::pair<int, std::string>, std::string>;

std::string RevisionAsKey(uint64_t revision) {
  std::string key;
  AppendBig64(&key, revision);
  return key + '_' + std::string(8, '\0');
}

// Compresses to about a fifth with a dictionary, and not at all without.
std::string Record(size_t pieces, Random* random) {
  std::string record = "\n";
  for (size_t i = 0; i < pieces; ++i) {
    Random shared(random->Below(20));
    for (int word = 0; word < 12; ++word) AppendBig64(&record, shared.Next());
    AppendBig64(&record, random->Next());
  }
  return record;
}

Tables TablesOf(Backend* backend) {
  Tables tables;
  const auto view = backend->NewView().value();
  for (int table = 0; table < kTableCount; ++table) {
    const auto row = view->NewIterator(static_cast<Table>(table));
    for (row->SeekToFirst(); row->Valid(); row->Next()) {
      tables[{table, std::string(row->key())}] = row->value();
    }
    CHECK_OK(row->status());
  }
  return tables;
}

// A plain database with rows of all sizes. Erasures put its pages out of order,
// and leave old leaves in the free ones, some of them partly overwritten.
class Source {
 public:
  Source(uint64_t seed, int commits, int erasures) {
    Random random(seed);
    for (uint64_t revision = 1; commits-- > 0;) {
      Batch batch;
      for (int i = 0; i < 50; ++i, ++revision) {
        batch.Put(Table::kKey, RevisionAsKey(revision),
                  Record(random.Below(random.OneIn(4) ? 60 : 6), &random));
      }
      for (int i = 0; i < erasures; ++i) {
        batch.Erase(Table::kKey, RevisionAsKey(random.Below(revision)));
      }
      // The first of these tables has leaves like those of the key table.
      batch.Put(Table::kTimes, RevisionAsKey(revision), Record(2, &random));
      batch.Put(Table::kLease, std::to_string(revision), Record(1, &random));
      batch.Put(Table::kMeta, "revision", std::to_string(revision));
      CHECK_OK(backend_->Write(batch));
    }
  }

  Tables tables() const { return TablesOf(backend_.get()); }
  std::string File() { return ReadFile(&env_, "db", UINT64_MAX).value(); }
  std::string Snapshot() const {
    std::string image;
    CHECK_OK(backend_->WriteSnapshot(*backend_->NewView().value(),
                                     [&](std::string_view piece) {
                                       image += piece;
                                       return Status::Ok();
                                     }));
    return image;
  }

 private:
  FakeEnv env_{kLargeFiles};
  std::unique_ptr<Backend> backend_ =
      OpenBtreeBackend(&env_, "db", kSmallPages, Logger::Null()).value();
};

class ImageWriterTest : public testing::Test {
 protected:
  Status Receive(std::string_view image,
                 Compression compression = Compression::kZstd) {
    const auto file = env_.Open("db", OpenMode::kCreate).value();
    CHECK_OK(file->Resize(0));
    const auto writer =
        ImageWriter::New({.compression = compression,
                          .write = std::bind_front(&File::WriteAt, file.get()),
                          .env = &env_,
                          .scratch_path = "scratch",
                          .name = "image"});
    while (!image.empty()) {
      const auto piece =
          image.substr(0, random_.Below(random_.OneIn(9) ? 500'000 : 5000));
      RETURN_IF_ERROR(writer->Write(piece));
      image.remove_prefix(piece.size());
    }
    return writer->Finish();
  }

  std::string Result() { return ReadFile(&env_, "db", UINT64_MAX).value(); }

  void ExpectTables(const Tables& tables) {
    const auto backend =
        OpenBtreeBackend(&env_, "db", kSmallPages, Logger::Null()).value();
    EXPECT_TRUE(TablesOf(backend.get()) == tables);
    CHECK_OK(backend->Check([](const auto& fault) { FAIL() << fault; }));
    EXPECT_EQ(backend->Sizes().in_use_bytes, backend->Sizes().file_bytes);
    EXPECT_FALSE(env_.Exists("scratch"));
  }

  // Flips a bit in each page in use, and counts the images that are accepted.
  int AcceptedFlips() {
    std::string image = Source(1, 1, 0).Snapshot();
    const Layout layout = LayoutOf(image);
    int accepted = 0;
    for (uint64_t page = 2; page < layout.first_of.size(); ++page) {
      if (!layout.used(page)) continue;
      const size_t at = page * 1024 + random_.Below(page % 2 == 0 ? 40 : 1024);
      image[at] ^= 1;
      accepted += Receive(image).code() != Code::kDataLoss;
      image[at] ^= 1;
    }
    return accepted;
  }

  FakeEnv env_{kLargeFiles};
  Random random_{1};
};

TEST_F(ImageWriterTest, KeepsTheTablesOfAnyImage) {
  for (uint64_t seed = 0; seed < 8; ++seed) {
    SCOPED_TRACE(seed);
    Source source(seed, static_cast<int>(seed * 4), 80);
    // As Strata sends it, as it is on disk, and as etcd sends it.
    for (const std::string& image :
         {source.Snapshot(), source.File(), WithoutChecksums(source.File())}) {
      ASSERT_EQ(Receive(image), Status::Ok());
      ExpectTables(source.tables());
    }
  }
}

TEST_F(ImageWriterTest, NeedsLittleMoreSpaceThanTheResult) {
  const Source source(1, 200, 0);
  const std::string image = source.Snapshot();
  ASSERT_EQ(Receive(image), Status::Ok());
  const uint64_t result = Result().size();
  ASSERT_LT(result, image.size() / 4);
  env_.SetCapacity(result * 3 / 2);
  ASSERT_EQ(Receive(image), Status::Ok());
  ExpectTables(source.tables());

  env_.SetCapacity(result / 2);
  EXPECT_EQ(Receive(image).code(), Code::kResourceExhausted);
  EXPECT_EQ(env_.UsedBytes(), Result().size());
}

TEST_F(ImageWriterTest, CopiesWhatItCannotCompress) {
  const std::string image = Source(1, 5, 0).Snapshot();
  ASSERT_EQ(Receive(image, Compression::kNone), Status::Ok());
  EXPECT_TRUE(Result() == image);
  ASSERT_EQ(Receive(image), Status::Ok());
  for (const std::string& other : {Result(), "x" + image, std::string("x")}) {
    ASSERT_EQ(Receive(other), Status::Ok());
    EXPECT_TRUE(Result() == other);
  }
}

TEST_F(ImageWriterTest, RefusesATruncatedImage) {
  const std::string image = Source(1, 5, 0).Snapshot();
  for (const size_t bytes :
       {size_t{2048}, image.size() / 2, image.size() - 1}) {
    EXPECT_EQ(Receive(image.substr(0, bytes)).code(), Code::kDataLoss);
  }
}

TEST_F(ImageWriterTest, RefusesADamagedPage) { EXPECT_EQ(AcceptedFlips(), 0); }

TEST_F(ImageWriterTest, FindsAnUnverifiedPage) {
  const planted::Scope bug("compression/image_not_verified");
  EXPECT_GT(AcceptedFlips(), 0);
}

// Without checksums, it must refuse the damage that an open would refuse.
TEST_F(ImageWriterTest, RefusesAWrongStructureWithoutChecksums) {
  const std::string file = Source(1, 1, 20).File();
  const std::vector<uint64_t> pages = FirstPages(LayoutOf(file));
  const std::string bare = WithoutChecksums(file);
  for (int i = 0; i < 80; ++i) {
    std::string image = bare;
    const size_t at =
        pages[random_.Below(pages.size())] * 1024 + random_.Below(64);
    if (at < 2048) continue;
    image[at] ^= static_cast<char>(1 << random_.Below(8));
    CHECK_OK(Receive(image, Compression::kNone));
    if (OpenBtreeBackend(&env_, "db", kSmallPages, Logger::Null()).ok()) {
      continue;
    }
    EXPECT_EQ(Receive(image).code(), Code::kDataLoss) << at;
  }
}

}  // namespace
}  // namespace strata::engine::btree::image_writing
