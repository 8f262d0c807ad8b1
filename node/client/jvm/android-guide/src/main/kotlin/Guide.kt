// The code of docs/build/android.md. A test checks that the guide's blocks are in this file.
package imroute.guide

import android.app.Activity
import android.app.Application
import android.content.Context
import android.net.ConnectivityManager
import android.net.Network
import android.os.Handler
import android.os.Looper
import imroute.client.Code
import imroute.client.Imroute
import imroute.client.ImrouteException
import imroute.client.InboxState
import imroute.client.Message
import imroute.client.Outgoing
import imroute.client.Recipient.group
import imroute.client.Recipient.service
import imroute.client.Recipient.user
import imroute.client.RetryClass
import imroute.client.Storage
import imroute.client.Subscription
import java.io.File
import java.util.concurrent.Executor
import kotlinx.coroutines.channels.awaitClose
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.callbackFlow
import kotlinx.coroutines.flow.conflate
import kotlinx.coroutines.future.await

interface Api {
    fun loginToken(): String
}

fun connect(context: Context, user: String, device: String, api: Api): Imroute {
    val client = Imroute.builder()
        .url("wss://chat.example.com")
        .client("$user/$device")
        .token { api.loginToken() }
        .storage(Storage.inFolder(File(context.noBackupFilesDir, "imroute-$user")))
        .saveViews()
        .newestFirst()
        .start()

    val networks = context.getSystemService(ConnectivityManager::class.java)
    val callback = object : ConnectivityManager.NetworkCallback() {
        override fun onAvailable(network: Network) = client.checkNow()
    }
    networks.registerDefaultNetworkCallback(callback)
    client.ended().thenRun { networks.unregisterNetworkCallback(callback) }
    return client
}

fun logOut(client: Imroute) {
    client.eraseSaved()
    client.shutdown()
}

abstract class App : Application() {
    abstract val client: Imroute
}

abstract class Screen : Activity() {
    protected val client: Imroute get() = (application as App).client

    protected fun show(messages: List<Message>, outbox: List<Outgoing>) {
        title = "${messages.lastOrNull()?.text} (${outbox.count { it.isFailed }} failed)"
    }
}

class ChatActivity : Screen() {
    private val main = Executor { Handler(Looper.getMainLooper()).post(it) }
    private val thread by lazy { client.inbox().thread(user("bob")) }
    private var shown: Subscription? = null

    override fun onStart() {
        super.onStart()
        client.setInBackground(false)
        shown = thread.observe(main) {
            show(it.messages, it.outbox)
            thread.markRead()
        }
    }

    override fun onStop() {
        shown?.close()
        client.setInBackground(true)
        super.onStop()
    }

    fun onSendClicked(text: String) = thread.enqueue(text)
}

fun Imroute.conversationsFlow(): Flow<InboxState> = callbackFlow {
    val subscription = inbox().observe(Runnable::run) { trySend(it) }
    awaitClose { subscription.close() }
}.conflate()

suspend fun titles(client: Imroute) = client.conversationsFlow().collect { state ->
    for (row in state.conversations) println("${row.with.name}: ${row.last?.text} (${row.unread})")
}

suspend fun greet(client: Imroute) {
    client.joinPersistently("lobby").await()
    val stored = client.store(group("lobby"), "hello").await()
    client.react(group("lobby"), stored.seq, "👋").await()
    println(client.request(service("clock"), "now?").await().text)
}

suspend fun ring(client: Imroute): String = try {
    client.send(user("bob"), "ring").await()
    "ringing"
} catch (e: ImrouteException) {
    when {
        e.code == Code.OFFLINE -> "bob is offline"
        e.isOutcomeUnknown -> "it may be ringing"
        e.retryClass == RetryClass.RETRY_HERE -> "try again in ${e.retryAfterMillis} ms"
        else -> throw e
    }
}
