import java.util.Scanner;
import java.util.concurrent.TimeUnit;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.recipes.locks.InterProcessReadWriteLock;
import org.apache.curator.retry.RetryOneTime;

/** For each line "KIND PATH", tries a lock, keeps it, and prints whether it was acquired. */
public class CuratorLocks {
  public static void main(String[] args) throws Exception {
    try (var client = CuratorFrameworkFactory.newClient(args[0], new RetryOneTime(100))) {
      client.start();
      client.blockUntilConnected();
      for (var input = new Scanner(System.in); input.hasNext(); ) {
        System.out.println("acquired " + tryLock(client, input.next(), input.next()) + ";");
      }
    }
  }

  static boolean tryLock(CuratorFramework client, String kind, String path) throws Exception {
    if (kind.equals("latch")) {
      var latch = new LeaderLatch(client, path);
      latch.start();
      // A latch has no single try, and does not report that it is waiting.
      return latch.await(10, TimeUnit.SECONDS);
    }
    InterProcessMutex lock = new InterProcessMutex(client, path);
    if (kind.equals("read")) lock = new InterProcessReadWriteLock(client, path).readLock();
    if (kind.equals("write")) lock = new InterProcessReadWriteLock(client, path).writeLock();
    return lock.acquire(0, TimeUnit.SECONDS);
  }
}
