--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: imroute; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA imroute;


--
-- Name: count_usage(); Type: FUNCTION; Schema: imroute; Owner: -
--

CREATE FUNCTION imroute.count_usage() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    SET enable_bitmapscan TO 'off'
    AS $$
declare
	sums record;
begin
	if tg_op <> 'INSERT' then
		for sums in select split_part(split_part(conversation, '/', 1), ':', 1) as tenant, sum(size) as bytes, count(*) as messages from old_rows where kind = 1 group by 1 loop
			update imroute.usage set bytes = bytes - sums.bytes, messages = messages - sums.messages
			where ctid = (select tuple from (select ctid as tuple, * from imroute.usage as one where one.tenant between sums.tenant and sums.tenant order by one.tenant desc limit 1) as newest);
			if not found then
				update imroute.usage set bytes = bytes - sums.bytes, messages = messages - sums.messages where tenant = sums.tenant;
			end if;
		end loop;
	end if;
	if tg_op <> 'DELETE' then
		for sums in select split_part(split_part(conversation, '/', 1), ':', 1) as tenant, sum(size) as bytes, count(*) as messages from new_rows where kind = 1 group by 1 loop
			update imroute.usage set bytes = bytes + sums.bytes, messages = messages + sums.messages
			where ctid = (select tuple from (select ctid as tuple, * from imroute.usage as one where one.tenant between sums.tenant and sums.tenant order by one.tenant desc limit 1) as newest);
			if not found then
				insert into imroute.usage as u (tenant, bytes, messages) values (sums.tenant, sums.bytes, sums.messages)
				on conflict (tenant) do update set bytes = u.bytes + excluded.bytes, messages = u.messages + excluded.messages;
			end if;
		end loop;
	end if;
	return null;
end $$;


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: change; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.change (
    at bigint NOT NULL,
    conversation text NOT NULL COLLATE pg_catalog."C",
    place bigint NOT NULL,
    kind smallint NOT NULL,
    author text NOT NULL,
    seq bigint NOT NULL,
    sender bigint NOT NULL,
    id bigint NOT NULL,
    "time" timestamp with time zone NOT NULL,
    gone boolean DEFAULT false NOT NULL,
    refs jsonb,
    payload bytea,
    size integer GENERATED ALWAYS AS ((100 + COALESCE(octet_length(payload), 0))) STORED
);


--
-- Name: conversation; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.conversation (
    name text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    at bigint NOT NULL
);


--
-- Name: deletion; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.deletion (
    conversation text NOT NULL COLLATE pg_catalog."C",
    seq bigint NOT NULL,
    at bigint NOT NULL
);


--
-- Name: indexed; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.indexed (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    complete boolean NOT NULL
);


--
-- Name: ledger; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.ledger (
    key bytea NOT NULL,
    value bytea NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: life; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.life (
    began bigint NOT NULL,
    ended bigint NOT NULL,
    cluster bigint NOT NULL,
    timeline text NOT NULL,
    xid xid DEFAULT (pg_current_xact_id())::xid NOT NULL
);


--
-- Name: list; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.list (
    who text NOT NULL COLLATE pg_catalog."C",
    unread bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: list_entry; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.list_entry (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    at bigint NOT NULL,
    unread integer NOT NULL,
    muted boolean NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: member; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.member (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    joined bigint NOT NULL,
    read bigint NOT NULL,
    seen bigint NOT NULL,
    changed bigint NOT NULL
);


--
-- Name: note; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.note (
    conversation text NOT NULL COLLATE pg_catalog."C",
    key bytea NOT NULL,
    value bytea,
    size integer NOT NULL,
    at bigint NOT NULL,
    place bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0.01');


--
-- Name: progress; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.progress (
    version integer NOT NULL,
    term bigint DEFAULT 0 NOT NULL,
    last bigint DEFAULT 0 NOT NULL,
    pushed bigint DEFAULT 0 NOT NULL,
    generation integer DEFAULT 0 NOT NULL,
    life jsonb
);


--
-- Name: rule; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.rule (
    scope text NOT NULL COLLATE pg_catalog."C",
    rules bytea NOT NULL
);


--
-- Name: sender; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.sender (
    sender bigint NOT NULL,
    id bigint NOT NULL,
    "time" timestamp with time zone DEFAULT now() NOT NULL
);


--
-- Name: span; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.span (
    who text NOT NULL COLLATE pg_catalog."C",
    conversation text NOT NULL COLLATE pg_catalog."C",
    joined bigint NOT NULL,
    until bigint NOT NULL,
    left_at bigint NOT NULL,
    cleared bigint NOT NULL
);


--
-- Name: usage; Type: TABLE; Schema: imroute; Owner: -
--

CREATE TABLE imroute.usage (
    tenant text NOT NULL COLLATE pg_catalog."C",
    bytes bigint DEFAULT 0 NOT NULL,
    messages bigint DEFAULT 0 NOT NULL,
    quota bigint DEFAULT 0 NOT NULL
);


--
-- Data for Name: change; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.change VALUES (1799543851750001, '/alice/bob', 1, 1, 'alice', 1, 9042832558283412657, 1, '2027-01-10 01:17:32.18+00', false, NULL, '\x68656c6c6f20626f62', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750002, ':board', 0, 4, 'alice', 0, 0, 0, '2027-01-10 01:17:32.246+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750004, '/alice/carol', 1, 19, 'alice', 1, 0, 0, '2027-01-10 01:17:32.625+00', false, NULL, '\x68656c6c6f', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750003, '/alice/carol', 1, 1, 'alice', 1, 8396299232425512635, 1, '2027-01-10 01:17:32.581+00', false, NULL, '\x68656c6c6f', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750005, '/alice/carol', 1, 20, 'alice', 1, 0, 1, '2027-01-10 01:17:32.675+00', false, NULL, '\x77617665', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750007, '/alice/carol', 2, 23, 'alice', 2, -4665645523180574145, 8908246237389229, '2027-01-10 01:17:32.762+00', false, NULL, '\x49742069732034322e', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750006, '/alice/carol', 2, 1, 'alice///streamed', 2, -4665645523180574145, 8908246237389229, '2027-01-10 01:17:32.715+00', false, NULL, '\x49742069732034322e', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750008, ':board', 0, 25, 'api', 0, 0, 0, '2027-01-10 01:17:32.831+00', false, NULL, '\xa201717b227469746c65223a22426f617264227d02f5', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750010, '/bot/dave', 1, 19, 'bot', 1, 0, 0, '2027-01-10 01:17:32.922+00', false, NULL, '\x646f6e65', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750009, '/bot/dave', 1, 1, 'bot', 1, 4713855578150686739, 7954666507052747, '2027-01-10 01:17:32.881+00', false, NULL, '\x646f6e65', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750013, '/bot/dave', 2, 40, 'bot', 2, 0, 0, '2027-01-10 01:17:32.989+00', false, NULL, '\x7b22736f7572636573223a5b22666171225d7d', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750014, '/bot/dave', 2, 43, 'bot', 2, -2794788657994430719, 1, '2027-01-10 01:17:33.023+00', false, NULL, '\x536f20666172', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750011, '/bot/dave', 2, 1, 'bot///streamed', 2, -2794788657994430719, 1, '2027-01-10 01:17:32.944+00', false, NULL, '\x536f20666172', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750015, ':shift', 0, 4, 'erin', 0, 0, 0, '2027-01-10 01:17:33.144+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750021, ':shift', 0, 5, 'frank', 2, 0, 0, '2027-01-10 01:17:33.661+00', false, NULL, NULL, DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750022, ':shift', 3, 1, 'erin', 3, 8682593745436632775, 1, '2027-01-10 01:17:33.764+00', false, NULL, '\x6c617374', DEFAULT);
INSERT INTO imroute.change VALUES (1799543851750023, ':shift', 3, 6, '-', 2, 0, 0, '2027-01-10 01:17:34.023+00', false, NULL, NULL, DEFAULT);


--
-- Data for Name: conversation; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.conversation VALUES ('/alice/bob', 1, 1799543851750001);
INSERT INTO imroute.conversation VALUES ('/alice/carol', 2, 1799543851750007);
INSERT INTO imroute.conversation VALUES ('/bot/dave', 2, 1799543851750014);
INSERT INTO imroute.conversation VALUES (':shift', 3, 1799543851750023);


--
-- Data for Name: deletion; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.deletion VALUES (':shift', 2, 1799543851750023);


--
-- Data for Name: indexed; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.indexed VALUES ('', '', true);


--
-- Data for Name: ledger; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.ledger VALUES ('\x65000664acf40b9c1066db4b3b391b4f4e10bd7d589c2e642658', '\xa101a20167706c616e742f230301');
INSERT INTO imroute.ledger VALUES ('\x65000664acf40c3c386659e3ecbfd22eaafd87d3004577cdefb2', '\xa101a30167616c61726d2f2b03020607');
INSERT INTO imroute.ledger VALUES ('\x66000664acf40db721', '\xa301766b524e55376e72797644716644466d364c6374674d51021b27b7da99da9d3ef00304');
INSERT INTO imroute.ledger VALUES ('\x6d000664acf40db720', '\x0100000d706c616e742f312f76616c7665156175746f2d69687135737167657970797437707135006f70656e');
INSERT INTO imroute.ledger VALUES ('\x71000664acf40b9c100000000000000001', '\x81a3011b000664acf40db72002182c0301');
INSERT INTO imroute.ledger VALUES ('\x66000664acf40e3421', '\xa301766468396e346371427857755079746d5063644c397967021b27b7da99da9d3ef00305');
INSERT INTO imroute.ledger VALUES ('\x6d000664acf40e3420', '\x0100000b706c616e742f322f726177156175746f2d6a6c686532636a6e69646270346766720000fffe');
INSERT INTO imroute.ledger VALUES ('\x71000664acf40b9c100000000000000002', '\x81a3011b000664acf40e34200218290301');
INSERT INTO imroute.ledger VALUES ('\x65000664acf40b9c10', '\xa902656d65746572031b27b7da99da9d3ef0040106f5081affffffff091b000001a2fd2c0b460b020e19011d0f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x66000664acf40ea951', '\xa301764e76566a3245643369442f6858477273544e326c7041021b27b7da99da9d3ef00306');
INSERT INTO imroute.ledger VALUES ('\x6d000664acf40ea950', '\x0200000a616c61726d2f66697265156175746f2d336e6536666e767961676d6e687167701803000a746578742f706c61696e260005666c6f6f7200013268616c6c2062');
INSERT INTO imroute.ledger VALUES ('\x71000664acf40c3c380000000000000001', '\x81a4011b000664acf40ea9500218430302058107');
INSERT INTO imroute.ledger VALUES ('\x65000664acf40c3c38', '\xa9026570616e656c031b27b7da99da9d3ef0040206f5081affffffff091b000001a2fd2c0b6f0b010e18a70f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x66000664acf40f0afa', '\xa30176486d4737756734535966374734443462677861624e67021b27b7da99da9d3ef00307');
INSERT INTO imroute.ledger VALUES ('\x6d000664acf40f0af8', '\x0100000a6a6f62732f7072696e74156175746f2d656d7272336865636464666a65726175006a6f622031');
INSERT INTO imroute.ledger VALUES ('\x71000664acf40d16f80000000000000001', '\x81a4011b000664acf40f0af802182a0301096e78233a6a6f62732f232a63726577');
INSERT INTO imroute.ledger VALUES ('\x65000664acf40d16f8', '\xa90266776f726b6572031b27b7da99da9d3ef0040306f5081affffffff091b000001a2fd2c0bac0b010e188e0f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x65000664acf40d16f8667e740e0635843823c707bd5070204dfe', '\xa301a301666a6f62732f230264637265770301021b000664acf40f0af90301');
INSERT INTO imroute.ledger VALUES ('\x66000664acf40f87f9', '\xa30176766f766e4756586c6143747331426258507a6e506351021b27b7da99da9d3ef00308');
INSERT INTO imroute.ledger VALUES ('\x6d000664acf40f87f8', '\x0500000b686f6d652f6bc3bc636865156175746f2d7a6a6264667778776478767a646c376d0c260004756e69740003c2b04332312e35');
INSERT INTO imroute.ledger VALUES ('\x7200686f6d652f6bc3bc636865', '\xa5016b686f6d652f6bc3bc636865021b000664acf40f87f8031836040106756175746f2d7a6a6264667778776478767a646c376d');
INSERT INTO imroute.ledger VALUES ('\x66000664acf40fed89', '\xa3017668743174786e55325055424844494a62484f58763177021b27b7da99da9d3ef00309');
INSERT INTO imroute.ledger VALUES ('\x66000664acf4107641', '\xa30176765266666457414d6a68322b497632476d5465322f77021b27b7da99da9d3ef0030a');
INSERT INTO imroute.ledger VALUES ('\x625b83d711b99bb355', '\xa2010a031b000001a2fd2c0c68');
INSERT INTO imroute.ledger VALUES ('\x65000664acf43cf0f8', '\xa5026470756d70031b27b7da99da9d3ef0041005a2011b79f5909cb777be6c02010f1a04000000');
INSERT INTO imroute.ledger VALUES ('\x65000664acf43cf0f877', '\xa101581c0500000b7374617475732f70756d700470756d70006f66666c696e65');
INSERT INTO imroute.ledger VALUES ('\x66000664acf43cf0f9', '\xa301762b45325070616b4c30724a514f61684d314766623577021b27b7da99da9d3ef00310');
INSERT INTO imroute.ledger VALUES ('\x61', '\xa3011b000664acf43cf0fa02010305');


--
-- Data for Name: life; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.life VALUES (1799543851750000, 0, 2861996442549829360, '00000001', '730');


--
-- Data for Name: list; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: list_entry; Type: TABLE DATA; Schema: imroute; Owner: -
--



--
-- Data for Name: member; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.member VALUES ('/alice', '/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/bob', '/alice/bob', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/alice', ':board', 0, 0, 0, 1799543851750002);
INSERT INTO imroute.member VALUES ('/alice', '/alice/carol', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/carol', '/alice/carol', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/bot', '/bot/dave', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/dave', '/bot/dave', 0, 0, 0, 0);
INSERT INTO imroute.member VALUES ('/erin', ':shift', 0, 0, 0, 1799543851750015);


--
-- Data for Name: note; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.note VALUES ('owner', '\x', '\x7b22436c7573746572223a2232383631393936343432353439383239333630222c22577269746572223a2237396635393039636237373762653663227d', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x78bbe605c7d501a04e39', '\x696044ea9ec3704b18f9439965dee9bc', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x7863004e', '\x73cd5a5a69af9a8818f9439965dee9bc', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x4700626f61726400', '\x01', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x47', '\xa1011b27b7da99da9d3ef0', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x4700626f61726400616c696365', '\x08', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000174', NULL, 0, 1799543851750004, 1);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d0000000000000001727761766500616c696365', NULL, 100, 1799543851750005, 1);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000178a04e', '\x1397313b99f98c19000000000000000144aa9b7223d3cec20000000000000002', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000173', '\xa6011b000664acf40a9275021b000664acf40a927403502cf24dba5fb0a30e26e83b2ac5b9e29e041b000001a2fd2c0e510581a201647761766502010b01', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000273', '\xa6011b000664acf40a9277021b000664acf40a92770350b073140c6b1ea3a449177f271d76795a08090a1b000664acf40a92770c1b66315a356471e7bf', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/alice/carol', '\x6d000000000000000265', NULL, 0, 1799543851750007, 2);
INSERT INTO imroute.note VALUES (':board', '\x52', '\xa102f5', 100, 1799543851750008, 0);
INSERT INTO imroute.note VALUES (':board', '\x5264', '\x7b227469746c65223a22426f617264227d', 17, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x5200626f617264', NULL, 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x788b627f41d3a14e2e39', '\xfe33c9cb2493475e18f943998960d0a453954ced0d6aa0e218f943998960d0a4', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x7863022e', '\x434920dc6f0f74e818f943998960d0a4', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000164', '\x7b226a6f62223a31377d', 10, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000174', NULL, 0, 1799543851750010, 1);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d00000000000000017847ad', '\x4ed0af60cc20ea2c0000000000000002', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000173', '\xa5011b000664acf40a927a021b000664acf40a927a0350a4c3ed04a95a3da14a9d235c83d868be041b000001a2fd2c0f7a12f5', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d00000000000000027847ad', '\x41ed9e15158f93720000000000000004', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000264', '\x7b22736f7572636573223a5b22666171225d7d', 19, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000276', NULL, 0, 1799543851750013, 2);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000273', '\xaa011b000664acf40a927e021b000664acf40a927e03509f3ed608e14bfb0beec89019764ed22c08060a1b000664acf40a927e0c1ba7937b64b8caa58f0df510646461766511f512f5', 0, 0, 0);
INSERT INTO imroute.note VALUES ('/bot/dave', '\x6d000000000000000265', NULL, 0, 1799543851750014, 2);
INSERT INTO imroute.note VALUES ('/search', '\x63', '\x00066387aaf7cbd7', 100, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x7878f743f8ffd360fa12', '\xf57c5ee6064ef4b918f943999ba95e83', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786300fa', '\xb0dc1c65437d5a3c18f943999ba95e83', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786302c4', '\x9fd9ccaa8ab1f00218f94399b0b60b70', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x786303b3', '\xc43c95da0d52e57518f94399b0b60b70', 0, 0, 0);
INSERT INTO imroute.note VALUES ('', '\x780c17ca47b1fcdfb312', '\x951f10e06aa3131918f94399bb07fd08', 0, 0, 0);
INSERT INTO imroute.note VALUES ('owner', '\x37396635393039636237373762653663', '\x7b22466f6c646572223a2262336132323135392d633861362d343061362d396434622d3361383636626230323737342f36353032342f3130313632333939222c224d657368223a223132372e302e302e313a3536343231222c224e6f6e6365223a223559324d514e3555524e51593346585533513634554b57324c42227d', 0, 0, 0);


--
-- Data for Name: progress; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.progress VALUES (6, 2, 1799543851750023, 0, 0, '{"Seq": 0, "From": 1799543851750000, "After": 0, "Changes": 0, "Recoveries": 0}');


--
-- Data for Name: rule; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.rule VALUES (':shift', '\xa10201');


--
-- Data for Name: sender; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.sender VALUES (9042832558283412657, 1, '2027-01-10 01:17:32.18+00');
INSERT INTO imroute.sender VALUES (8396299232425512635, 1, '2027-01-10 01:17:32.581+00');
INSERT INTO imroute.sender VALUES (-4665645523180574145, 8908246237389229, '2027-01-10 01:17:32.715+00');
INSERT INTO imroute.sender VALUES (4713855578150686739, 7954666507052747, '2027-01-10 01:17:32.881+00');
INSERT INTO imroute.sender VALUES (-2794788657994430719, 1, '2027-01-10 01:17:32.944+00');
INSERT INTO imroute.sender VALUES (1557634532124391970, 1, '2027-01-10 01:17:33.324+00');
INSERT INTO imroute.sender VALUES (7928101290783883422, 1, '2027-01-10 01:17:33.561+00');
INSERT INTO imroute.sender VALUES (8682593745436632775, 1, '2027-01-10 01:17:33.764+00');


--
-- Data for Name: span; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.span VALUES ('/frank', ':shift', 0, 1, 1799543851750018, 1799543851750023);
INSERT INTO imroute.span VALUES ('/frank', ':shift', 1, 2, 1799543851750021, 1799543851750023);


--
-- Data for Name: usage; Type: TABLE DATA; Schema: imroute; Owner: -
--

INSERT INTO imroute.usage VALUES ('', 2483, 11, 0);


--
-- Name: change change_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.change
    ADD CONSTRAINT change_pkey PRIMARY KEY (at);


--
-- Name: conversation conversation_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.conversation
    ADD CONSTRAINT conversation_pkey PRIMARY KEY (name);


--
-- Name: deletion deletion_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.deletion
    ADD CONSTRAINT deletion_pkey PRIMARY KEY (conversation);


--
-- Name: ledger ledger_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.ledger
    ADD CONSTRAINT ledger_pkey PRIMARY KEY (key);


--
-- Name: life life_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.life
    ADD CONSTRAINT life_pkey PRIMARY KEY (began);


--
-- Name: list_entry list_entry_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.list_entry
    ADD CONSTRAINT list_entry_pkey PRIMARY KEY (conversation, who);


--
-- Name: list list_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.list
    ADD CONSTRAINT list_pkey PRIMARY KEY (who);


--
-- Name: member member_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.member
    ADD CONSTRAINT member_pkey PRIMARY KEY (who, conversation);


--
-- Name: note note_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.note
    ADD CONSTRAINT note_pkey PRIMARY KEY (conversation, key);


--
-- Name: progress progress_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.progress
    ADD CONSTRAINT progress_pkey PRIMARY KEY (version);


--
-- Name: rule rule_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.rule
    ADD CONSTRAINT rule_pkey PRIMARY KEY (scope);


--
-- Name: sender sender_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.sender
    ADD CONSTRAINT sender_pkey PRIMARY KEY (sender);


--
-- Name: span span_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.span
    ADD CONSTRAINT span_pkey PRIMARY KEY (who, conversation, joined);


--
-- Name: usage usage_pkey; Type: CONSTRAINT; Schema: imroute; Owner: -
--

ALTER TABLE ONLY imroute.usage
    ADD CONSTRAINT usage_pkey PRIMARY KEY (tenant);


--
-- Name: change_author; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_author ON imroute.change USING btree (split_part(author, '/'::text, 1), conversation) WHERE ((kind = 1) AND (conversation ~ '^[^/]*:'::text));


--
-- Name: change_left; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_left ON imroute.change USING btree (split_part(author, '/'::text, 1), at) WHERE (kind = 5);


--
-- Name: change_place; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_place ON imroute.change USING btree (conversation, place, at) INCLUDE (kind, author, size, gone);


--
-- Name: change_sender; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_sender ON imroute.change USING btree (sender, id) WHERE (kind = 1);


--
-- Name: change_unread; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX change_unread ON imroute.change USING btree (conversation, place) INCLUDE (author) WHERE ((kind = 1) AND (NOT gone) AND (split_part(author, '/'::text, 3) = ''::text) AND (split_part(author, '/'::text, 4) <> 'imported'::text));


--
-- Name: list_rank; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX list_rank ON imroute.list_entry USING btree (who, at) WHERE (at > 0);


--
-- Name: member_conversation; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX member_conversation ON imroute.member USING btree (conversation);


--
-- Name: member_roster; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX member_roster ON imroute.member USING btree (conversation, who);


--
-- Name: span_open; Type: INDEX; Schema: imroute; Owner: -
--

CREATE INDEX span_open ON imroute.span USING btree (conversation, until) WHERE ((cleared = 0) AND (until > joined));


--
-- Name: change usage_delete; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_delete AFTER DELETE ON imroute.change REFERENCING OLD TABLE AS old_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- Name: change usage_insert; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_insert AFTER INSERT ON imroute.change REFERENCING NEW TABLE AS new_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- Name: change usage_update; Type: TRIGGER; Schema: imroute; Owner: -
--

CREATE TRIGGER usage_update AFTER UPDATE ON imroute.change REFERENCING OLD TABLE AS old_rows NEW TABLE AS new_rows FOR EACH STATEMENT EXECUTE FUNCTION imroute.count_usage();


--
-- PostgreSQL database dump complete
--


