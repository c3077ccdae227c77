#include "extras/archive/store/testing/contract.h"

#include <set>

#include "base/loop.h"

namespace strata::archive {

std::vector<std::string> ListNames(ObjectStore* store,
                                   const std::string& folder,
                                   const std::string& after, size_t limit) {
  const auto objects = store->List(folder, after, limit);
  if (!objects.ok()) return {objects.ToString()};
  std::vector<std::string> names;
  for (const ObjectInfo& object : *objects) names.push_back(object.name);
  return names;
}

TEST_P(StoreContract, ReturnsWhatWasPutLast) {
  std::string large(5 << 20, '\0');
  for (size_t i = 0; i < large.size(); i += 251)
    large[i] = static_cast<char>(i);
  for (const std::string& bytes : {std::string("one"), large, std::string()}) {
    ASSERT_EQ(store_->Put("a/b/c.seg", bytes), Status::Ok());
    EXPECT_TRUE(open_()->Get("a/b/c.seg").value() == bytes);
    const auto listed = store_->List("a/", "", 10).value();
    ASSERT_EQ(listed.size(), 1U);
    EXPECT_EQ(listed[0].bytes, bytes.size());
  }
}

TEST_P(StoreContract, AMissingObjectIsNotFoundAndCanBeDeleted) {
  EXPECT_EQ(ListNames(store_.get()), std::vector<std::string>());
  EXPECT_EQ(store_->Delete("a/b"), Status::Ok());
  ASSERT_EQ(store_->Put("a/b", "x"), Status::Ok());
  EXPECT_EQ(store_->Delete("a/b"), Status::Ok());
  const Status status = store_->Get("a/b").status();
  EXPECT_EQ(status.code(), Code::kNotFound);
  EXPECT_NE(status.message().find(store_->UrlOf("a/b")), std::string::npos);
  EXPECT_EQ(ListNames(store_.get(), "a/"), std::vector<std::string>());
}

TEST_P(StoreContract, ListsInByteOrderAfterAnyName) {
  // '-' and '.' sort before '/', and digits after it.
  const std::set<std::string> all = {"B",     "a-b/c", "a-c",  "a.b/c/d",
                                     "a/b.c", "a/b/c", "a/b0", "a0",
                                     "a_",    "z/y"};
  for (const auto& name : all) ASSERT_EQ(store_->Put(name, ""), Status::Ok());
  std::set<std::string> afters = all;
  afters.insert({"", "a", "a/", "a/b", "a/b/", "a/c", "zz"});
  for (const std::string folder : {"", "a/", "a/b/", "m/"}) {
    for (const std::string& after : afters) {
      for (const size_t limit : {0, 2, 100}) {
        std::vector<std::string> expected;
        for (const std::string& name : all) {
          if (name.starts_with(folder) && name > after &&
              expected.size() < limit) {
            expected.push_back(name);
          }
        }
        EXPECT_EQ(ListNames(store_.get(), folder, after, limit), expected)
            << "in " << folder << " after " << after;
      }
    }
  }
}

TEST_P(StoreContract, RefusesNamesThatAreNotPlainRelativePaths) {
  for (const char* const name :
       {"", "/a", "a/", "a//b", "../a", "a/../b", ".a", "a b", "a?b", "a\n"}) {
    EXPECT_EQ(store_->Put(name, "x").code(), Code::kInvalidArgument) << name;
    EXPECT_EQ(store_->Get(name).status().code(), Code::kInvalidArgument);
    EXPECT_EQ(store_->Delete(name).code(), Code::kInvalidArgument);
  }
  for (const char* const folder : {"a", "/", "../"}) {
    EXPECT_EQ(store_->List(folder, "", 1).status().code(),
              Code::kInvalidArgument);
  }
}

TEST_P(StoreContract, ReadersSeeWholeObjectsWhileSeveralWriteOneName) {
  const std::string first(100'000, 'a');
  const std::string second(50'000, 'b');
  ASSERT_EQ(store_->Put("f/x", first), Status::Ok());
  std::vector<std::unique_ptr<Loop>> writers;
  for (const std::string* const bytes : {&first, &second}) {
    writers.push_back(NewThreadedLoop("writer"));
    writers.back()->Post([bytes, store = std::shared_ptr(open_())] {
      for (int i = 0; i < 15; ++i) {
        EXPECT_EQ(store->Put("f/x", *bytes), Status::Ok());
        const std::string read = store->Get("f/x").value();
        EXPECT_EQ(read.size(), read[0] == 'a' ? 100'000U : 50'000U);
        EXPECT_EQ(read.find_first_not_of(read[0]), read.npos);
        EXPECT_EQ(ListNames(store.get()), std::vector<std::string>{"f/x"});
      }
    });
  }
}

TEST_P(StoreContract, CancelEndsLaterCallsOfThatStoreOnly) {
  store_->Cancel();
  EXPECT_EQ(store_->Put("a", "x").code(), Code::kCanceled);
  EXPECT_EQ(store_->Get("a").status().code(), Code::kCanceled);
  EXPECT_EQ(store_->List("", "", 1).status().code(), Code::kCanceled);
  EXPECT_EQ(store_->Delete("a").code(), Code::kCanceled);
  EXPECT_EQ(open_()->Get("a").status().code(), Code::kNotFound);
}

}  // namespace strata::archive
