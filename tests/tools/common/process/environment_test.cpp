#include <common/process/environment.hpp>

#include <doctest/doctest.h>

#include <string>
#include <vector>

using taskwire::tools::child_environment;

TEST_CASE("the child does not inherit what is ours alone") {
    const char* const inherited[] = {"PATH=/bin",
                                     "AMQP_URL=amqp://u:p@h",
                                     "TASKWIRE_URL=amqp://u:p@h",
                                     "TASKWIRE_JOBS=4",
                                     "NOTIFY_SOCKET=/run/systemd/notify",
                                     "TASK_ID=outer",
                                     "TASK_H_TENANT=outer",
                                     "TASK_METADATA={}",
                                     "TASK_METADATA_FILE=/tmp/outer",
                                     "TASK_FORCE=141",
                                     "AMQP_URL_OLD=x",
                                     "HOME=/root",
                                     "strange",
                                     nullptr};
    CHECK(child_environment(inherited, {"TASK_SLOT=1", "HOME=/tmp"}) ==
          std::vector<std::string>{"PATH=/bin", "TASK_FORCE=141", "AMQP_URL_OLD=x", "strange",
                                   "TASK_SLOT=1", "HOME=/tmp"});
    const char* const nothing[] = {nullptr};
    CHECK(child_environment(nothing, {}).empty());
}
