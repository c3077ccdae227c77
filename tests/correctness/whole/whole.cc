// The simulation of the whole store. README.md describes it.

#include "tests/correctness/whole/seeds.h"
#include "tests/correctness/whole/simulations.h"

int main(int argc, char** argv) {
  namespace whole = strata::whole;
  return whole::RunSeeds(
      argc, argv,
      {{"embedded", {whole::EmbeddedTopics(), whole::SimulateEmbedded}},
       {"crashes", {whole::CrashesTopics(), whole::SimulateCrashes}},
       {"cluster", {whole::ClusterTopics(), whole::SimulateCluster}}});
}
