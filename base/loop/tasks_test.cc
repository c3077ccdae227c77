#include "base/loop/tasks.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <vector>

#include "base/testing/sim_loop.h"

namespace strata {
namespace {

TEST(TasksTest, ATaskMayDestroyItsOwner) {
  SimWorld world;
  const auto loop = world.NewLoop("tasks");
  auto tasks = std::make_unique<Tasks>(loop.get());
  tasks->Post([&] { tasks = nullptr; });
  tasks->Post([] { ADD_FAILURE() << "a task ran after its owner's end"; });
  world.RunUntilIdle();
  EXPECT_EQ(tasks, nullptr);
}

TEST(TasksTest, ABoundCallbackMayOutliveTheOwnerAndTheLoop) {
  SimWorld world;
  std::vector<int> values;
  std::function<void(int)> callback;
  {
    const auto loop = world.NewLoop("tasks");
    const Tasks tasks(loop.get());
    callback = tasks.Bind([&](int value) { values.push_back(value); });
    callback(1);
    EXPECT_TRUE(values.empty());
    world.RunUntilIdle();
    callback(2);
  }
  callback(3);
  EXPECT_EQ(values, std::vector<int>{1});
}

}  // namespace
}  // namespace strata
