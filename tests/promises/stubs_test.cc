// A program that uses etcd's messages and gRPC stubs by their released names.
#include <gtest/gtest.h>

#include <string>

#include "rpc/proto/rpc.grpc.pb.h"

namespace {

TEST(SecondRelease, StubsKeepTheirHeadersAndTarget) {
  EXPECT_EQ(std::string(etcdserverpb::KV::service_full_name()),
            "etcdserverpb.KV");
}

// protobuf aborts a process in which two files have the same path.
TEST(SecondRelease, ProtoFilesDoNotTakeCommonPaths) {
  EXPECT_EQ(etcdserverpb::PutRequest::descriptor()->file()->name(),
            "strata/proto/rpc.proto");
}

}  // namespace
