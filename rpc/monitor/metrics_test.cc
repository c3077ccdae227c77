#include "rpc/monitor/metrics.h"

#include <gtest/gtest.h>

#include <memory>
#include <sstream>

#include "base/testing/recording_logger.h"
#include "base/testing/sim_loop.h"
#include "rpc/testing/member_testing.h"

namespace strata::rpc {
namespace {

class MetricsTest : public testing::Test {
 protected:
  void SetUp() override {
    methods_ = calls_.Observe(member_.services()->Methods());
    streams_ = calls_.Observe(member_.services()->Streams());
  }

  StatusOr<std::string> Call(const std::string& path,
                             const std::string& request) {
    return CallUnary(methods_, path, request);
  }

  Status Put(const std::string& key, const std::string& value) {
    etcdserverpb::PutRequest request;
    request.set_key(key);
    request.set_value(value);
    return Call("/etcdserverpb.KV/Put", request.SerializeAsString()).status();
  }

  // The value of a line "name{labels} value"; -1 if there is none.
  double Value(const std::string& name) {
    std::istringstream text(MetricsText({.node = member_.node(),
                                         .calls = &calls_,
                                         .client_requests = &clients_,
                                         .health = nullptr,
                                         .features = features_,
                                         .handling_times = handling_times_}));
    for (std::string line; std::getline(text, line);) {
      if (line.starts_with(name + " ")) {
        return std::stod(line.substr(name.size() + 1));
      }
    }
    return -1;
  }

  TestMember member_{Level::V3_5()};
  RecordingLogger logger_;
  CallObserver calls_{std::chrono::nanoseconds(1), member_.worker(), &logger_,
                      Level::V3_5()};
  ClientRequests clients_;
  std::vector<FeatureGate> features_;
  bool handling_times_ = false;
  std::vector<UnaryMethod> methods_;
  std::vector<StreamMethod> streams_;
};

std::string Labels(const std::string& method, const std::string& code) {
  return "{grpc_code=\"" + code + "\",grpc_method=\"" + method +
         "\",grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"}";
}

TEST_F(MetricsTest, CountsWhatIsDone) {
  ASSERT_TRUE(Put("a", "12345").ok());
  ASSERT_TRUE(Put("b", "").ok());
  EXPECT_FALSE(Put("", "").ok());
  etcdserverpb::RangeRequest range;
  range.set_key("a");
  ASSERT_TRUE(Call("/etcdserverpb.KV/Range", range.SerializeAsString()).ok());

  EXPECT_EQ(Value("etcd_mvcc_put_total"), 2);
  EXPECT_EQ(Value("etcd_mvcc_range_total"), 1);
  EXPECT_EQ(Value("etcd_debugging_mvcc_total_put_size_in_bytes"), 7);
  EXPECT_EQ(Value("etcd_debugging_mvcc_current_revision"), 3);
  EXPECT_EQ(Value("grpc_server_handled_total" + Labels("Put", "OK")), 2);
  EXPECT_EQ(
      Value("grpc_server_handled_total" + Labels("Put", "InvalidArgument")), 1);
  EXPECT_EQ(Value("grpc_server_handled_total" + Labels("Range", "OK")), 1);
  ASSERT_TRUE(clients_.Add(/*is_stream=*/false, "3.4").ok());
  EXPECT_EQ(Value("etcd_server_client_requests_total{client_api_version="
                  "\"3.4\",type=\"unary\"}"),
            1);
  EXPECT_GT(Value("etcd_network_client_grpc_received_bytes_total"), 0);
  EXPECT_GT(Value("etcd_network_client_grpc_sent_bytes_total"), 0);
  EXPECT_EQ(Value("etcd_server_has_leader"), 1);
  EXPECT_EQ(Value("etcd_server_version{server_version=\"3.5.33\"}"), 1);
  EXPECT_EQ(Value("etcd_cluster_version{cluster_version=\"3.5\"}"), 1);
  EXPECT_EQ(Value("etcd_server_proposals_applied_total"),
            Value("etcd_server_proposals_committed_total"));
  EXPECT_GE(Value("etcd_disk_wal_fsync_duration_seconds_count"), 2);
  EXPECT_EQ(Value("etcd_disk_wal_fsync_duration_seconds_bucket{le=\"+Inf\"}"),
            Value("etcd_disk_wal_fsync_duration_seconds_count"));
  EXPECT_GT(Value("etcd_disk_wal_write_bytes_total"), 0);
  EXPECT_EQ(Value("etcd_server_apply_duration_seconds_count{op=\"Put\","
                  "success=\"true\",version=\"v3\"}"),
            2);
  EXPECT_EQ(Value("etcd_server_range_duration_seconds_count"
                  "{success=\"true\"}"),
            1);
  for (const std::string type : {"Put", "Range"}) {
    EXPECT_EQ(Value("etcd_server_request_duration_seconds_count"
                    "{success=\"true\",type=\"" +
                    type + "\"}"),
              type == "Put" ? 2 : 1);
  }
  EXPECT_GT(Value("process_resident_memory_bytes"), 1 << 20);
  EXPECT_GT(Value("strata_tail_bytes"), -1);
  // This member's backend has none of the B+tree's options.
  EXPECT_EQ(Value(R"(strata_storage_settings{backend="mem",compression="",)"
                  R"(index_value_bytes="0",page_size="",freelist_type="",)"
                  R"(freelist_sync="",mmap_populate="",mlock=""})"),
            1);
}

TEST_F(MetricsTest, KeysAreThoseThatExist) {
  ASSERT_TRUE(Put("a", "1").ok());
  ASSERT_TRUE(Put("b", "1").ok());
  etcdserverpb::DeleteRangeRequest request;
  request.set_key("a");
  ASSERT_TRUE(
      Call("/etcdserverpb.KV/DeleteRange", request.SerializeAsString()).ok());
  EXPECT_EQ(Value("etcd_debugging_mvcc_keys_total"), 1);
}

TEST_F(MetricsTest, TransactionsOfReadsHaveTheirOwnType) {
  etcdserverpb::TxnRequest request;
  request.add_success()->mutable_request_range()->set_key("a");
  ASSERT_TRUE(Call("/etcdserverpb.KV/Txn", request.SerializeAsString()).ok());
  const std::string name =
      "etcd_server_request_duration_seconds_count{success=\"true\",type=";
  EXPECT_EQ(Value(name + "\"ReadonlyTxn\"}"), 1);
  EXPECT_EQ(Value(name + "\"Txn\"}"), -1);
}

TEST_F(MetricsTest, AMemberThatIsAloneHasNothingToSayOfACluster) {
  for (const std::string name :
       {"heartbeat_send_failures_total", "read_indexes_failed_total",
        "slow_read_indexes_total", "snapshot_apply_in_progress_total",
        "learner_promote_successes"}) {
    EXPECT_EQ(Value("etcd_server_" + name), 0) << name;
  }
}

TEST_F(MetricsTest, FeatureGates) {
  features_ = {{.name = "A", .stage = "ALPHA", .on = true},
               {.name = "B", .stage = "BETA"}};
  const std::string name = "etcd_server_feature_enabled";
  EXPECT_EQ(Value(name + "{name=\"A\",stage=\"ALPHA\"}"), 1);
  EXPECT_EQ(Value(name + "{name=\"B\",stage=\"BETA\"}"), 0);
}

TEST_F(MetricsTest, HandlingTimesAreToldIfAskedFor) {
  ASSERT_TRUE(Put("a", "1").ok());
  const std::string count =
      "grpc_server_handling_seconds_count{grpc_method=\"Put\","
      "grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"}";
  EXPECT_EQ(Value(count), -1);
  handling_times_ = true;
  EXPECT_EQ(Value(count), 1);
}

// Uses a simulated clock.
TEST(CallStatsTest, HandlingTimes) {
  SimWorld world;
  const auto loop = world.NewLoop("clock");
  CallObserver calls(Duration::zero(), loop.get(), Logger::Null(),
                     Level::V3_5());
  Duration takes{};
  Status answer;
  const auto methods = calls.Observe(std::vector<UnaryMethod>{
      {.path = "/etcdserverpb.KV/Put",
       .call = [&](const node::Credentials&, std::string_view,
                   google::protobuf::Arena*, const Reply& reply) {
         world.RunFor(takes);
         if (!answer.ok()) return reply(answer);
         reply(std::string());
       }}});
  using std::chrono::milliseconds;
  for (const int64_t took : {0, 1, 5, 6, 10, 300, 20'000}) {
    takes = milliseconds(took);
    methods.front().call({}, "", nullptr, [](const StatusOr<std::string>&) {});
  }
  const HistogramValue value = calls.stats().front()->handling();
  EXPECT_EQ(value.counts,
            (std::vector<uint64_t>{3, 2, 0, 0, 0, 0, 1, 0, 0, 0, 0, 1}));
  EXPECT_NEAR(value.sum, 20.322, 1e-6);
  // Up to 1 ms, 2, 4, 8, 16, ... and 8192; and those that failed by themselves.
  const HistogramValue took = calls.stats().front()->took(/*ok=*/true);
  EXPECT_EQ(took.counts, (std::vector<uint64_t>{2, 0, 0, 2, 1, 0, 0, 0, 0, 1, 0,
                                                0, 0, 0, 1}));
  EXPECT_NEAR(took.sum, 20.322, 1e-6);
  EXPECT_EQ(calls.stats().front()->took(/*ok=*/false).sum, 0);
  takes = milliseconds(2);
  answer = UnavailableError("no");
  methods.front().call({}, "", nullptr, [](const StatusOr<std::string>&) {});
  const HistogramValue failed = calls.stats().front()->took(/*ok=*/false);
  EXPECT_EQ(failed.counts[1], 1u);
  EXPECT_NEAR(failed.sum, 0.002, 1e-9);
  EXPECT_NEAR(calls.stats().front()->took(/*ok=*/true).sum, 20.322, 1e-6);
}

TEST_F(MetricsTest, SlowCallsAreTold) {
  ASSERT_TRUE(Put("a", "1").ok());
  EXPECT_EQ(logger_.Count(), 1);
  for (const char* part :
       {"request stats time spent=", " response type=", " request size=",
        " response size=", " error= lines-left-out="}) {
    EXPECT_EQ(logger_.Count(part), 1) << part;
  }
  for (int i = 0; i < 40; ++i) ASSERT_TRUE(Put("a", "1").ok());
  const int64_t told = logger_.Count();
  EXPECT_GE(told, 10);
  EXPECT_LT(told, 40);  // no more than ten a second
}

// A sink that discards everything.
class DeafSink : public StreamSink {
 public:
  bool Writable() const override { return true; }
  void Write(StreamMessage) override {}
  void ReadMore() override {}
  void Finish(const Status&) override {}
};

TEST_F(MetricsTest, Streams) {
  for (const StreamMethod& stream : streams_) {
    if (stream.path != "/etcdserverpb.Watch/Watch") continue;
    const auto handler = stream.open(std::make_shared<DeafSink>());
    etcdserverpb::WatchRequest request;
    request.mutable_create_request()->set_key("a");
    handler->OnMessage(request.SerializeAsString());
    EXPECT_EQ(Value("etcd_debugging_mvcc_watcher_total"), 1);
    handler->OnDone();
  }
  const std::string labels =
      "{grpc_method=\"Watch\",grpc_service=\"etcdserverpb.Watch\","
      "grpc_type=\"bidi_stream\"}";
  EXPECT_EQ(Value("grpc_server_started_total" + labels), 1);
  EXPECT_EQ(Value("grpc_server_msg_received_total" + labels), 1);
  EXPECT_EQ(Value("grpc_server_msg_sent_total" + labels), 1);
  EXPECT_EQ(Value("grpc_server_handled_total{grpc_code=\"Canceled\"," +
                  labels.substr(1)),
            1);
  EXPECT_EQ(Value("etcd_debugging_mvcc_watcher_total"), 0);
}

TEST_F(MetricsTest, StreamsThatCannotBeUnderstood) {
  const std::string name = "etcd_network_server_stream_failures_total{API=";
  EXPECT_EQ(Value(name + "\"watch\",Type=\"receive\"}"), 0);
  for (const StreamMethod& stream : streams_) {
    if (stream.path != "/etcdserverpb.Watch/Watch") continue;
    const auto handler = stream.open(std::make_shared<DeafSink>());
    EXPECT_FALSE(handler->OnMessage("\xff"));
    handler->OnDone();
  }
  EXPECT_EQ(Value(name + "\"watch\",Type=\"receive\"}"), 1);
  EXPECT_EQ(Value(name + "\"lease-keepalive\",Type=\"receive\"}"), 0);
}

}  // namespace
}  // namespace strata::rpc
