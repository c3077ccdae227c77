#pragma once

#include <span>
#include <string>

#include "base/env.h"
#include "base/random.h"
#include "base/testing/file_faults.h"

// What both cluster simulators do to the files of a member that is down. Each
// function REQUIRES a working disk with a log segment below `directory`.
namespace strata::sim {

// Applies one fault to one file. Half of the faults hit the newest log segment,
// because only the other members have a copy of its last entries.
FileFault DamageOneFile(Env* env, const std::string& directory,
                        std::span<const DirectoryImage> older, Random* random);

// Leaves a stray sector after the end of the log, as a power loss does that
// keeps only the last sector of a write.
void TearLog(Env* env, const std::string& directory);

// Creates the files of `image`. Needs no log on the disk.
void WriteFiles(Env* env, const DirectoryImage& image);

// Returns a value with sectors of zeros or pieces of the newest log segment.
std::string ValueLikeALog(const DirectoryImage& image, Random* random);

}  // namespace strata::sim
