#include "base/posix/process_stats.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <chrono>
#include <string>

namespace strata {
namespace {

TEST(ProcessStatsTest, TellsOfThisProcess) {
  const ProcessStats before = ReadProcessStats();
  EXPECT_GT(before.resident_bytes, uint64_t{1} << 20);
  EXPECT_GT(before.virtual_bytes, before.resident_bytes);
  EXPECT_GT(before.max_open_files, before.open_files);
  EXPECT_GT(before.max_virtual_bytes, 0U);
  const double now = std::chrono::duration<double>(
                         std::chrono::system_clock::now().time_since_epoch())
                         .count();
  EXPECT_NEAR(before.start_seconds, now, 600);

  const int file = open("/dev/null", O_RDONLY);
  EXPECT_EQ(ReadProcessStats().open_files, before.open_files + 1);
  close(file);

  // On a busy machine it may take long to get CPU time.
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(30);
  double worked = 0;
  while (worked < 0.05 && std::chrono::steady_clock::now() < end) {
    worked = ReadProcessStats().cpu_seconds - before.cpu_seconds;
  }
  EXPECT_GE(worked, 0.05);
  EXPECT_LT(worked, 5);
}

// Sends a packet to itself.
TEST(ProcessStatsTest, TellsOfTheNetwork) {
  const ProcessStats before = ReadProcessStats();
  const int peer = socket(AF_INET, SOCK_DGRAM, 0);
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* const own = reinterpret_cast<sockaddr*>(&address);
  socklen_t length = sizeof(address);
  ASSERT_EQ(bind(peer, own, length), 0);
  ASSERT_EQ(getsockname(peer, own, &length), 0);
  const std::string packet(10'000, 'x');
  ASSERT_EQ(sendto(peer, packet.data(), packet.size(), 0, own, length), 10'000);
  std::string received(packet.size(), '\0');
  ASSERT_EQ(recv(peer, received.data(), received.size(), 0), 10'000);
  close(peer);
  const ProcessStats after = ReadProcessStats();
  EXPECT_GE(after.sent_bytes, before.sent_bytes + packet.size());
  EXPECT_GE(after.received_bytes, before.received_bytes + packet.size());
}

}  // namespace
}  // namespace strata
